/** What an audit remembers and reports. Both are JSON. Users of the package compile these types without zod, so none is inferred from a schema. */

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
  /** The largest head that was proven to continue all earlier ones. */
  readonly head: AuditedHead;
  /** The nodes that the cluster had when the head was last seen. */
  readonly nodes: readonly string[];
  /** The time of the first audit since which no node has shown that many entries, in milliseconds since 1970. */
  readonly missingSinceMs?: number | undefined;
}

/** What an audit passes to the next one. */
export interface AuditState {
  readonly version: 1;
  readonly logs: readonly KnownLog[];
}

/** `path` proves that the newer log had `root` at the size of the older head, which has another root. */
export interface ForkProof {
  readonly older: AuditedHead;
  readonly newer: AuditedHead;
  readonly root: string;
  readonly path: readonly string[];
}

/** One origin has signed two histories. `rewritten`: one of them is the remembered one, and no node shows its head any more. */
export interface Fork {
  readonly kind: 'forked' | 'rewritten';
  readonly origin: string;
  /** For `verifyForkProof`. */
  readonly proof: ForkProof;
  /** The nodes that showed each head of the proof. */
  readonly olderAt: readonly string[];
  readonly newerAt: readonly string[];
}

/** No node that responded has all entries of a remembered head. `missing`: a node that did not respond may still have them. */
export interface Loss {
  readonly kind: 'lost' | 'missing';
  readonly origin: string;
  readonly head: AuditedHead;
  /** The largest size that a node showed. */
  readonly size: number;
}

/** A node returned a head or proof that does not verify. Responses are not signed, so this proves nothing to others. */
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

/** A node lacks entries that an earlier audit saw, and that another node has. */
export interface Behind {
  readonly kind: 'behind';
  readonly node: string;
  readonly entries: number;
}

export type Finding = Fork | Loss | InvalidResponse | Unreachable | Behind;

/** From the worst to the best. */
export const verdicts = ['failed', 'incomplete', 'behind', 'passed'] as const;
export type Verdict = (typeof verdicts)[number];

export const verdictOf: Readonly<Record<Finding['kind'], Verdict>> = {
  forked: 'failed',
  rewritten: 'failed',
  lost: 'failed',
  invalid: 'failed',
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
  /** Pass it to the next audit, whatever the verdict. It keeps the heads that a finding contradicts. */
  readonly state: AuditState;
}
