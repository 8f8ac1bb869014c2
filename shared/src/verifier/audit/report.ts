/**
 * What an audit remembers and reports. Both are JSON. Users of the package compile these types without zod, so no type
 * is inferred from a schema.
 */

/** The size and root of a log, signed by its origin. Texts are in hex. */
export interface AuditedHead {
  readonly origin: string;
  readonly size: number;
  readonly root: string;
  readonly hlc: string;
  readonly publicKey: string;
  readonly signature: string;
}

export interface KnownLog {
  /** The largest head that was proven to continue all earlier heads. */
  readonly head: AuditedHead;
  /** The nodes that the cluster had when the head was last seen. */
  readonly nodes: readonly string[];
  /** The time of the first audit since which no node has shown that many entries, in milliseconds since 1970. */
  readonly missingSinceMs?: number | undefined;
}

/** The key with which a node must sign. */
export interface PinnedKey {
  readonly name: string;
  /** The hash of the public key. */
  readonly origin: string;
  /** True until the node has signed a statement: so far, only other nodes have named its key. */
  readonly unsigned?: boolean | undefined;
}

/** What an audit passes to the next audit. */
export interface AuditState {
  readonly version: 1;
  readonly logs: readonly KnownLog[];
  /** Absent until a node has signed. */
  readonly keys?: readonly PinnedKey[] | undefined;
}

/** `path` proves that the newer log had `root` at the size of the older head, which has another root. */
export interface ForkProof {
  readonly older: AuditedHead;
  readonly newer: AuditedHead;
  readonly root: string;
  readonly path: readonly string[];
}

/**
 * One origin has signed two histories. `rewritten`: one of the two histories is the remembered history, and no node
 * shows its head any more.
 */
export interface Fork {
  readonly kind: 'forked' | 'rewritten';
  readonly origin: string;
  /** The evidence of the fork, which `verifyForkProof` checks. */
  readonly proof: ForkProof;
  /** The nodes that showed each head of the proof. */
  readonly olderAt: readonly string[];
  readonly newerAt: readonly string[];
}

/**
 * No node that responded has all entries of a remembered head. `missing`: a node that did not respond may still have
 * these entries.
 */
export interface Loss {
  readonly kind: 'lost' | 'missing';
  readonly origin: string;
  readonly head: AuditedHead;
  /** The largest size that a node showed. */
  readonly size: number;
}

/**
 * A statement, head or proof does not verify. Anyone on the way may have changed the response, so this finding convicts
 * no node.
 */
export interface InvalidResponse {
  readonly kind: 'invalid';
  readonly node: string;
  readonly origin: string;
  readonly reason: string;
  /** What did not verify. */
  readonly document: unknown;
}

export interface Unreachable {
  readonly kind: 'unreachable';
  readonly node: string;
  readonly reason: string;
}

/** A node is missing entries that another node had when the audit began. */
export interface Behind {
  readonly kind: 'behind';
  readonly node: string;
  readonly entries: number;
}

/** The nodes say that they have pruned the hashes that connect a head with the newest head. That is only their word. */
export interface Pruned {
  readonly kind: 'pruned';
  readonly origin: string;
  /** The size of the older head. */
  readonly size: number;
}

/** `new-key`: a node has signed with a key that is not pinned. `missing-key`: a pinned node is no member any more. */
export interface ChangedKey {
  readonly kind: 'new-key' | 'missing-key';
  readonly node: string;
  readonly origin: string;
}

/** The statements disagree about who is a member, as they do for a moment after a node has joined. */
export interface Disputed {
  readonly kind: 'disputed';
  readonly reason: string;
}

/** A node has shown heads without a signed statement. */
export interface Unsigned {
  readonly kind: 'unsigned';
  readonly node: string;
}

export type Finding = Fork | Loss | InvalidResponse | Pruned | Unreachable | ChangedKey | Disputed | Unsigned | Behind;

/** From the worst to the best. */
export const verdicts = ['failed', 'pruned', 'incomplete', 'behind', 'passed'] as const;
export type Verdict = (typeof verdicts)[number];

export const verdictOf: Readonly<Record<Finding['kind'], Verdict>> = {
  forked: 'failed',
  rewritten: 'failed',
  lost: 'failed',
  invalid: 'failed',
  pruned: 'pruned',
  'new-key': 'incomplete',
  'missing-key': 'incomplete',
  disputed: 'incomplete',
  unsigned: 'incomplete',
  missing: 'incomplete',
  unreachable: 'incomplete',
  behind: 'behind',
};

export interface AuditReport {
  /** The worst verdict of the findings; `passed` if there are none. */
  readonly verdict: Verdict;
  readonly findings: readonly Finding[];
  /** The names of all nodes. */
  readonly nodes: readonly string[];
  /** The nodes that responded without a statement. Their heads may be old, incomplete, or from another node. */
  readonly unsigned: readonly string[];
  /** Pass this state to the next audit, whatever the verdict. The state keeps the heads that a finding contradicts. */
  readonly state: AuditState;
}
