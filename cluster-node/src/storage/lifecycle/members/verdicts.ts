/**
 * Decides from the votes of the other members whether a node erases a message, fetches one again, or removes one from
 * the archive. Each function gets one vote for every other member.
 */

/** What another member says about one entry. */
export interface Vote {
  readonly name: string;
  /**
   * - `kept`: it has the message.
   * - `erased`: it has erased the entry, has this node's rules, and has no reason to suspect a mistake.
   * - `hole`: it has only the hash, but has other rules, or has not checked yet whether it should have the message.
   * - `not-received`: its copy of the log ends before the entry.
   * - `unknown`: it has not responded.
   */
  readonly copy: 'kept' | 'erased' | 'hole' | 'not-received' | 'unknown';
  /** For a hole: whether the member has pruned the entry or erased it on request, or cannot rule that out. */
  readonly isFinal: boolean;
  /** For a hole: whether the member says that the hole is not among its doubted ones. It may still be unchecked. */
  readonly isUndoubted: boolean;
  /** Where it has or may have a fork. Its hole may then be in another branch, or made in favour of that branch. */
  readonly fork: 'this-log' | 'other-log' | 'none';
  /** Whether its Merkle root proves that it has this node's branch of the log. */
  readonly isOfOwnBranch: boolean;
  readonly hasSameRules: boolean;
  /** False while it may keep messages whose erasure it has missed. */
  readonly isReconciled: boolean;
  /** False while it still has to compare its own messages. It may wait for votes on some of them afterwards. */
  readonly hasCompared: boolean;
  /**
   * Whether it and this node have received each other's entries since the comparison began. A member that was just
   * restored from a backup notices only then that it has missed erasures.
   */
  readonly isCurrent: boolean;
}

export function isMajority(count: number, members: number): boolean {
  return count > members / 2;
}

/** A *witness* is a member whose messages can be taken as right. */
export function isWitness({ hasSameRules, isReconciled, isCurrent }: Vote): boolean {
  return hasSameRules && isReconciled && isCurrent;
}

/**
 * Decides on a message that this node's rules keep, but whose erasure it may have missed. The message is `undecided`
 * while a later vote can settle the question, and `disputed` if only an operator can.
 */
export function verdictOnMessage(votes: readonly Vote[]): 'keep' | 'give-up' | 'undecided' | 'disputed' {
  const members = votes.length + 1;
  const [kept, erased, holes] = [withCopy(votes, 'kept'), withCopy(votes, 'erased'), withCopy(votes, 'hole')];
  if (kept.some(isWitness)) return 'keep';
  const counting = erased.filter(({ hasCompared, isCurrent, fork }) => hasCompared && isCurrent && fork !== 'this-log');
  if (isMajority(counting.length, members)) return 'give-up';
  if (votes.length === 0 || withCopy(votes, 'unknown').length > 0) return 'undecided';
  // After a long partition, no member is a witness. The message stays if none knows of a reason to erase it.
  if (erased.length === 0 && !holes.some(({ isFinal }) => isFinal)) return 'keep';
  const mayBecomeMajority = erased.length > 0 && isMajority(erased.length + holes.length, members);
  const mayChange = kept.some(({ isReconciled }) => isReconciled) || votes.some(({ hasSameRules }) => !hasSameRules);
  return mayBecomeMajority || mayChange ? 'undecided' : 'disputed';
}

/** Decides on an entry of which this node has only the hash, perhaps by its own mistake or by that of its source. */
export function verdictOnHole(votes: readonly Vote[]): 'fetch' | 'leave' | 'undecided' {
  const [kept, erased] = [withCopy(votes, 'kept'), withCopy(votes, 'erased')];
  if (kept.some(isWitness)) return 'fetch';
  const isAboutToBeWitness = kept.some(({ hasSameRules, isReconciled }) => hasSameRules && isReconciled);
  if (isAboutToBeWitness || withCopy(votes, 'unknown').length > 0) return 'undecided';
  // The word of members with a fork is not enough against a member that may become a witness by comparing.
  if (erased.every(({ fork }) => fork !== 'none') && kept.some(({ hasCompared }) => !hasCompared)) return 'undecided';
  // Otherwise this node must not wait for members that may have missed the erasure, because they wait for its vote.
  if (erased.some(({ fork }) => fork !== 'this-log')) return 'leave';
  return kept.length === 0 && votes.every(({ hasSameRules }) => hasSameRules) ? 'leave' : 'undecided';
}

/**
 * Whether a node may rely on the message of a hole being gone when it decides for the cluster. That is so if a member
 * with the same rules and branch has the hole too and does not doubt it, or if all respond and none has the message.
 */
export function isVouchedFor(votes: readonly Vote[]): boolean {
  const vouches = ({ copy, hasSameRules, isUndoubted, isOfOwnBranch }: Vote): boolean =>
    isOfOwnBranch && (copy === 'erased' || (copy === 'hole' && hasSameRules && isUndoubted));
  return votes.some(vouches) || votes.every(({ copy }) => copy !== 'kept' && copy !== 'unknown');
}

/** Whether no other member can need the archive's copy of a message. A hole in another branch does not show that. */
export function isErasedEverywhere(votes: readonly Vote[]): boolean {
  return votes.every(({ copy, isOfOwnBranch }) => isOfOwnBranch && (copy === 'erased' || copy === 'hole'));
}

export function withCopy(votes: readonly Vote[], copy: Vote['copy']): Vote[] {
  return votes.filter((vote) => vote.copy === copy);
}
