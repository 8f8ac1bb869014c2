/** Whether a node is eligible to accept messages and to own slots, and why not. Decision 76 explains the rules. */
import { named, roughly } from '@grapevine/shared/contracts/cluster/agreement-words.ts';
import type { Ineligibility, IneligibilityReason } from '@grapevine/shared/contracts/cluster/ineligibility.ts';

/** What a node has found by asking the other members. */
export interface MemberFacts {
  /**
   * Whether this node is about to compare its clock with the other members' clocks, after its start or a jump of its
   * clock.
   */
  readonly isComparingClock: boolean;
  /**
   * By how much the local clock is ahead, in milliseconds; negative if it is behind. Undefined unless the other members
   * contradict the local clock.
   */
  readonly clockWrongByMs: number | undefined;
  /** Whether this node waits for the first responses of the other members. */
  readonly isAsking: boolean;
  /** Whether this node's retention rules are the rules that most members have, or last had. */
  readonly hasSharedRules: boolean;
  /** A sentence that says why this node erases nothing by rule. Undefined while most members have all its settings. */
  readonly erasingPause: string | undefined;
  /**
   * Members whose list of voters could form a majority that does not overlap with a majority of this node's list. Empty
   * if most members agree with this node.
   */
  readonly otherVoters: readonly string[];
  /** Reachable members whose first response listed entries that this node is still missing. */
  readonly ahead: readonly string[];
}

/** What a node has yet to compare with the other members. */
export interface ComparisonFacts {
  readonly hasUnverifiedEntries: boolean;
  /** Whether this node may still store messages whose erasure it has missed. */
  readonly blocksOwnership: boolean;
}

/** Facts are read only as far as they are needed, so getters keep the cost for a publish small. */
export interface EligibilityFacts {
  /** Why this node does not write to its log at all, for example because it is stopping. */
  readonly outOfService: string | undefined;
  readonly diskTrouble: string | undefined;
  /** `members` and `comparison` are undefined if nodes do not call each other. */
  readonly members: MemberFacts | undefined;
  readonly comparison: ComparisonFacts | undefined;
  readonly isAtReserve: boolean;
  /**
   * By how many milliseconds the timestamp of this node's next entry would be too far in the future. Other nodes move
   * their hybrid clocks forward only up to `maxForwardMs`. Zero or negative if the timestamp is acceptable.
   */
  readonly timestampsAheadMs: number;
  /** See `QueueFacts.isSlow`. */
  readonly isSlow: boolean;
}

/**
 * A node cannot tell whether the other members are gone or it is cut off itself, so it never advises forgetting them.
 */
const ifAbsent = 'start the members that are down';

/**
 * Returns why a node is not eligible for a duty; undefined if it is. A node that may not accept messages may not own
 * slots either.
 */
export function whyIneligible(duty: 'accept' | 'own', facts: EligibilityFacts): Ineligibility | undefined {
  const untrusted = serviceFault(facts) ?? clockFault(facts.members);
  if (duty === 'accept') return untrusted ?? diskFault(facts);
  return (
    untrusted ??
    memberFault(facts.members) ??
    dataFault(facts.comparison) ??
    diskFault(facts) ??
    settingsFault(facts.members) ??
    writingFault(facts) ??
    progressFault(facts)
  );
}

function serviceFault({ outOfService }: EligibilityFacts): Ineligibility | undefined {
  return outOfService === undefined ? undefined : ineligible('out-of-service', outOfService);
}

function clockFault(facts: MemberFacts | undefined): Ineligibility | undefined {
  if (facts?.isComparingClock)
    return ineligible('asking', 'This node is comparing its clock with those of the others.');
  const ms = facts?.clockWrongByMs;
  if (ms === undefined) return undefined;
  const difference = `${roughly(Math.abs(ms) / 1_000)} ${ms > 0 ? 'ahead of' : 'behind'}`;
  return ineligible(
    'wrong-clock',
    `The clock of this node is ${difference} the others.`,
    'correct the clock that is wrong',
  );
}

function memberFault(facts: MemberFacts | undefined): Ineligibility | undefined {
  if (facts === undefined) return undefined;
  if (facts.isAsking) return ineligible('asking', 'This node is asking the others what they have.');
  if (!facts.hasSharedRules) {
    const remedy = `give all nodes the same node.retention; ${ifAbsent}`;
    return ineligible(
      'other-rules',
      withPause('Most members do not have the retention rules of this node.', facts),
      remedy,
    );
  }
  const { otherVoters } = facts;
  if (otherVoters.length > 0) {
    const found = `The voters of this node could decide apart from those of ${named(otherVoters)}.`;
    return ineligible('other-voters', withPause(found, facts), 'give all nodes the same node.queues.voters');
  }
  const { ahead } = facts;
  if (ahead.length === 0) return undefined;
  return ineligible('behind', `This node still lacks messages of ${named(ahead)}.`, 'wait until it has copied them');
}

function withPause(found: string, { erasingPause }: MemberFacts): string {
  return erasingPause === undefined ? found : `${found} ${erasingPause}`;
}

/**
 * Returns a fault while this node erases nothing by rule, because most members may have other settings. If such a node
 * owned a slot, no job or key of that slot would expire.
 */
function settingsFault(facts: MemberFacts | undefined): Ineligibility | undefined {
  const found = facts?.erasingPause;
  if (found === undefined) return undefined;
  return lastResort('other-rules', found, `give all nodes the same settings; ${ifAbsent}`);
}

function dataFault(facts: ComparisonFacts | undefined): Ineligibility | undefined {
  const remedy = `wait until it has compared its messages with those of the others; ${ifAbsent}`;
  if (facts?.hasUnverifiedEntries)
    return ineligible('unchecked-holes', 'This node may lack messages that others keep.', remedy);
  return facts?.blocksOwnership ? ineligible('old-data', 'This node may keep erased messages.', remedy) : undefined;
}

function diskFault({ diskTrouble }: EligibilityFacts): Ineligibility | undefined {
  if (diskTrouble === undefined) return undefined;
  return lastResort('disk-trouble', `This node cannot write to its disk: ${diskTrouble}`);
}

function writingFault({ isAtReserve, timestampsAheadMs }: EligibilityFacts): Ineligibility | undefined {
  if (isAtReserve) return lastResort('disk-reserve', 'The disk of this node is full up to its reserve.', 'free space');
  if (timestampsAheadMs <= 0) return undefined;
  const found = 'This node dates its entries in the future, because its clock was ahead.';
  return lastResort(
    'dates-ahead',
    found,
    `wait for ${roughly(timestampsAheadMs / 1_000)}, until its clock has caught up`,
  );
}

/**
 * Returns a fault if this node is much slower than the other voters. One measurement covers all causes, such as the
 * disk, the CPU and the network, so these causes need no separate reasons.
 */
function progressFault({ isSlow }: EligibilityFacts): Ineligibility | undefined {
  if (!isSlow) return undefined;
  const found = 'This node takes much longer than other voters to exchange entries with a majority.';
  return lastResort('slow', found, 'check its disk, its CPU load and its network');
}

function ineligible(reason: IneligibilityReason, found: string, remedy: string | null = null): Ineligibility {
  return { reason, found, remedy, isLastResort: false };
}

/**
 * Returns an ineligibility that still lets the node own slots as a last resort, because the node would make no wrong
 * decisions. If no voter is eligible, the node keeps its slots and lets workers finish their jobs, which frees space.
 */
function lastResort(reason: IneligibilityReason, found: string, remedy: string | null = null): Ineligibility {
  return { reason, found, remedy, isLastResort: true };
}
