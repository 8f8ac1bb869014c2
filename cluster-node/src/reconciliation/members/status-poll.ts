import type { Holdings, PruningState, StatusPollResponse } from '@grapevine/shared/contracts/cluster/pruning-api.ts';
import { covers, decodeToken, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Views } from '../../views/views.ts';
import type { AgreedClock } from './agreed-clock.ts';
import { otherSettingsIn, type SettingDigests } from './erasing-settings.ts';
import { type AskAgain, type BranchParts, provenEnd } from './own-branch.ts';
import { Poll, type PollResponse } from './poll.ts';
import type { Roster } from './roster.ts';
import type { ComparisonState } from './vote.ts';

/** Another member. Its methods reject with a `GrapevineError` if it cannot be reached. */
export interface Peer {
  statusPoll(): Promise<StatusPollResponse>;
  holdings(origin: string, from: number): Promise<Holdings>;
  rootAt(origin: string, size: number): Promise<string | undefined>;
  /** Some segments in a row, starting with the one that contains entry `from`. They are not verified. */
  segmentsFrom(origin: string, from: number): Promise<Uint8Array[]>;
}

export interface StatusPollParts extends BranchParts {
  /** The name of this node. */
  readonly self: string;
  readonly roster: Pick<Roster, 'names' | 'update'>;
  /** Undefined if the member is not reachable. */
  readonly peerNamed: (name: string) => Peer | undefined;
  readonly views: Pick<Views, 'vector' | 'expand'>;
  /** This node's `PruningState.rules` and `PruningState.settings`. */
  readonly settings: { readonly rulesDigest: string; readonly digests: SettingDigests };
  /** Receives the times that members report. */
  readonly clock: Pick<AgreedClock, 'note' | 'keepOnly'>;
}

/** What a status poll has learnt about another member. */
export interface PeerStatus {
  readonly name: string;
  readonly response: 'same-rules' | 'other-rules' | 'earlier-release' | 'unreachable';
  /** A member reports its time even if it refuses the request. */
  readonly hasToldTime: boolean;
  /** This and the next two fields are absent if the member has not responded. See `PruningState`. */
  readonly rules?: string;
  readonly voters?: readonly string[];
  readonly vector?: Vector;
  /** The names of the `ErasingSettings` in which it differs from this node. Absent if it has not responded. */
  readonly otherSettings?: readonly string[];
  /** `due` if the member does not respond. */
  readonly comparison: ComparisonState;
  /** As in `PruningState`. Infinite if the member does not respond. */
  readonly keptSinceMs: number;
  /**
   * Entries that both the member and this node have; undefined until an `Exchange` is complete. This node also has
   * everything else that the member had when it first reported these entries.
   */
  readonly common: Vector | undefined;
  /** Whether the member is missing entries that this node had at an earlier status poll. */
  readonly isBehind: boolean;
}

/**
 * Finds out what this node and a member have in common. Under load, their vectors are never equal, so it takes three
 * steps:
 *
 * 1. This node records its own vector as `ours`.
 * 2. Once the member reports a vector that covers `ours`, that report becomes `theirs`.
 * 3. Once this node covers `theirs`, `ours` becomes `common`, and the exchange begins again.
 */
interface Exchange {
  ours: Vector;
  theirs: Vector | undefined;
  common: Vector | undefined;
}

/** Members that are asked at the same time. Each request needs a connection. */
const maxCalls = 16;

/**
 * Asks all members for their state, and for the entries that they store. Keeps an `Exchange` per member between polls.
 */
export class StatusPoll {
  readonly #parts: StatusPollParts;
  #exchanges = new Map<string, Exchange>();

  constructor(parts: StatusPollParts) {
    this.#parts = parts;
  }

  /**
   * Returns one status for each other member. That includes members that are only on another member's roster: a node
   * that has just joined does not hear of absent members by gossip.
   */
  async take(): Promise<PeerStatus[]> {
    const { self, roster, clock } = this.#parts;
    roster.update();
    const names = new Set(roster.names);
    clock.keepOnly(names);
    this.#exchanges = new Map([...this.#exchanges].filter(([name]) => names.has(name)));
    const mentioned = new Set<string>();
    const statuses = await askEach([...names], (name) => this.#ask(name, mentioned));
    const absent = [...mentioned].filter((name) => name !== self && !names.has(name));
    return [...statuses, ...absent.map(unreachable)];
  }

  /** Polls the members' statuses, and asks the members which entries of a log they have, from entry `from` on. */
  async poll(origin: string, from: number): Promise<Poll> {
    const statuses = await this.take();
    return new Poll(from, await askEach(statuses, (status) => this.#askForHoldings(status, origin, from)));
  }

  async #askForHoldings(status: PeerStatus, origin: string, from: number): Promise<PollResponse> {
    const { name, response, comparison, common } = status;
    const member = { name, comparison, hasSameRules: response === 'same-rules', isCurrent: common !== undefined };
    const responds = response === 'same-rules' || response === 'other-rules';
    const holdings = responds ? await this.#call(name, (peer) => peer.holdings(origin, from)) : undefined;
    if (holdings === undefined) return { ...member, holdings, isOfOwnBranch: false };

    const askAgain: AskAgain = (size) =>
      this.#call(name, async (peer) => {
        const root = await peer.rootAt(origin, size);
        return { root, holdings: await peer.holdings(origin, from) };
      });
    const endSeq = await provenEnd(this.#parts, origin, holdings, askAgain);
    if (endSeq <= from) return { ...member, holdings, isOfOwnBranch: false };
    // The entries after the proven range are left to the next poll.
    return { ...member, holdings: { ...holdings, endSeq }, isOfOwnBranch: true };
  }

  /** Adds the names on the member's roster to `mentioned`. */
  async #ask(name: string, mentioned: Set<string>): Promise<PeerStatus> {
    const { views, settings, clock } = this.#parts;
    const exchange = this.#exchanges.getOrInsert(name, { ours: this.#own(), theirs: undefined, common: undefined });
    const status = await this.#call(name, async (peer): Promise<PeerStatus> => {
      const { wallMs, state } = await peer.statusPoll();
      if (wallMs !== undefined) clock.note(name, wallMs);
      const hasToldTime = wallMs !== undefined;
      if (state === 'refused') return { ...unreachable(name), hasToldTime };
      if (state === 'earlier-release') return { ...unreachable(name), hasToldTime, response: state, keptSinceMs: 0 };
      for (const member of state.members) mentioned.add(member);
      const reported = views.expand(decodeToken(state.token));
      const isBehind = !covers(reported, exchange.ours);
      advance(exchange, this.#own(), reported, (vector) => views.expand(vector));
      return {
        name,
        response: state.rules === settings.rulesDigest ? 'same-rules' : 'other-rules',
        hasToldTime,
        rules: state.rules,
        voters: state.voters,
        vector: reported,
        otherSettings: otherSettingsIn(state, settings.digests),
        comparison: comparisonIn(state),
        keptSinceMs: state.keptSinceMs,
        common: exchange.common,
        isBehind,
      };
    });
    return status ?? unreachable(name);
  }

  /** Returns undefined if the member cannot be reached, or responds with an error. */
  async #call<Result>(name: string, call: (peer: Peer) => Promise<Result>): Promise<Result | undefined> {
    const peer = this.#parts.peerNamed(name);
    try {
      return peer && (await call(peer));
    } catch (error) {
      if (error instanceof GrapevineError) return undefined;
      throw error;
    }
  }

  #own(): Vector {
    const { views } = this.#parts;
    return views.expand(views.vector());
  }
}

function unreachable(name: string): PeerStatus {
  return {
    name,
    response: 'unreachable',
    hasToldTime: false,
    comparison: 'due',
    keptSinceMs: Number.POSITIVE_INFINITY,
    common: undefined,
    isBehind: false,
  };
}

function comparisonIn({ isReconciled, hasCompared }: PruningState): ComparisonState {
  if (isReconciled) return 'done';
  return hasCompared ? 'awaiting-votes' : 'due';
}

async function askEach<Member, Result>(members: readonly Member[], ask: (member: Member) => Promise<Result>) {
  const results: Result[] = [];
  for (let i = 0; i < members.length; i += maxCalls) {
    results.push(...(await Promise.all(members.slice(i, i + maxCalls).map(ask))));
  }
  return results;
}

function advance(exchange: Exchange, own: Vector, reported: Vector, expand: (vector: Vector) => Vector): void {
  // `theirs` may stand for closed logs that this node did not know when it was reported.
  exchange.theirs &&= expand(exchange.theirs);
  // Logs become shorter when a backup is restored, or a fork is resolved.
  if (exchange.common !== undefined && !covers(reported, exchange.common)) exchange.common = undefined;
  if (exchange.theirs !== undefined && !covers(reported, exchange.theirs)) exchange.theirs = undefined;
  if (!covers(own, exchange.ours)) Object.assign(exchange, { ours: own, theirs: undefined, common: undefined });
  if (covers(reported, exchange.ours)) exchange.theirs ??= reported;
  if (exchange.theirs !== undefined && covers(own, exchange.theirs)) {
    Object.assign(exchange, { common: exchange.ours, ours: own, theirs: undefined });
  }
}
