/** What another member says about one entry. `poll.ts` collects votes, and `verdicts.ts` decides by them. */
export interface Vote {
  readonly name: string;
  readonly copy: MemberCopy;
  readonly branch: MemberBranch;
  readonly comparison: ComparisonState;
  /** Whether the member has this node's `retention` and `pruneAfterSeconds`. */
  readonly hasSameRules: boolean;
  /**
   * Whether the member and this node have received each other's entries since this node began to ask. A member that was
   * just restored from a backup notices only then that it has missed erasures.
   */
  readonly isCurrent: boolean;
  /** Whether the member has pruned the entry or erased it on request. It never takes such a message back. */
  readonly isFinal: boolean;
}

/** What the member has of the entry. An entry in a pruned range is treated as a hash-only entry. */
export type MemberCopy =
  | 'kept'
  /** The member has this node's rules, and no reason to think that it erased the message by mistake. */
  | 'confirmed-hash-only'
  /**
   * The member has this node's rules and has verified its hash-only entry, but has yet to confirm the entry with all
   * members.
   */
  | 'unconfirmed-hash-only'
  /** The member's hash-only entry is unverified, or the member has other rules than this node. */
  | 'unverified-hash-only'
  /** The member's replica of the log ends before the entry. */
  | 'not-received'
  | 'no-response';

/**
 * Whether the member speaks of the same entry as this node. After a fork, two different entries can have the same
 * sequence number.
 */
export type MemberBranch =
  /** A Merkle root proves that the member has this node's branch of the log, and the member knows of no open fork. */
  | 'same'
  /**
   * The member has this node's branch, but another log is forked. A message of that log may have displaced this
   * message.
   */
  | 'same-with-fork-elsewhere'
  /** The member has this node's branch, but knows of an open fork in this log. */
  | 'same-with-fork-here'
  | 'unproven';

/** How far the member is with the search for its own stale messages, which are messages whose erasure it has missed. */
export type ComparisonState =
  /** The member may have missed erasures, and has not gone through its logs yet. */
  | 'due'
  /** The member has gone through its logs, but some of its messages are still undecided. */
  | 'awaiting-votes'
  /** The member has no stale messages. */
  | 'done';

export function keepsMessage({ copy }: Vote): boolean {
  return copy === 'kept';
}

export function hasOnlyHash({ copy }: Vote): boolean {
  return copy === 'confirmed-hash-only' || copy === 'unconfirmed-hash-only' || copy === 'unverified-hash-only';
}

export function hasConfirmedErasure({ copy }: Vote): boolean {
  return copy === 'confirmed-hash-only';
}

export function isSilent({ copy }: Vote): boolean {
  return copy === 'no-response';
}

/** An *authoritative member* has carried out every erasure. So a message that it keeps is rightly kept. */
export function isAuthoritative(vote: Vote): boolean {
  return isAuthoritativeOnceCurrent(vote) && vote.isCurrent;
}

export function isAuthoritativeOnceCurrent({ hasSameRules, comparison }: Vote): boolean {
  return hasSameRules && comparison === 'done';
}
