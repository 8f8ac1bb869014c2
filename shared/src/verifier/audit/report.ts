/** What an audit remembers and reports. Both are JSON. */
import { z } from 'zod';
import { type SignedHeadJson, signedHeadSchema } from '../../contracts/node-api.ts';
import type { ForkProof } from '../../contracts/proof.ts';
import { nodeNameSchema } from '../../contracts/repair.ts';

const knownLogSchema = z.object({
  /** The largest head that was proven to continue all earlier ones. */
  head: signedHeadSchema,
  /** The nodes that the cluster had when the head was last seen. */
  nodes: z.array(nodeNameSchema),
  /** The time of the first audit since which no node has shown that many entries, in milliseconds since 1970. */
  missingSinceMs: z.int().optional(),
});
export type KnownLog = z.infer<typeof knownLogSchema>;

export const auditStateSchema = z.object({ version: z.literal(1), logs: z.array(knownLogSchema) });
export type AuditState = z.infer<typeof auditStateSchema>;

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
  readonly head: SignedHeadJson;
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
