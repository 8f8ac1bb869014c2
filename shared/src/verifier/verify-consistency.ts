/** Verifies on the reader's own machine that a log only grew between two signed heads, or that it did not. */
import { type ConsistencyProof, consistencyProofSchema, forkProofSchema } from '../contracts/cluster/proof.ts';
import type { SignedHead } from '../log/head.ts';
import { judgePrefix } from './judge-prefix.ts';
import { Refusal, refusable, requireDocument } from './refusal.ts';
import type { Refused } from './refused.ts';
import { requireSigned, signedHeadOf } from './signed-head.ts';

export interface ProvenGrowth {
  readonly valid: true;
  readonly older: SignedHead;
  readonly newer: SignedHead;
}

/** The origin of these heads has signed two histories that differ within the first `older.size` entries. */
export type ProvenFork = ProvenGrowth;

/**
 * Verifies `{older, newer, path}`: two heads of one origin, and the path of a consistency proof. Never throws.
 * If the proof is invalid, the result names the first step that failed:
 * - `document`: the document has another form.
 * - `position`: the heads are not of the same origin, or not in this order.
 * - `public-key`, `signature`: a head is not signed by its origin.
 * - `path`: the path is wrong, or the newer log does not begin with the older one. `verifyForkProof` tells these apart.
 *
 * @example
 * const { path } = await grapevine.audit.proof('node-1', newer.origin, older.size, newer.size);
 * const result = verifyConsistencyProof({ older, newer, path });
 * if (!result.valid) show(result.step, result.reason);
 */
export function verifyConsistencyProof(document: unknown): ProvenGrowth | Refused {
  return refusable(() => {
    const proof = requireDocument(consistencyProofSchema, document);
    return requireVerdict('consistent', proof, proof.older.root);
  });
}

/**
 * Verifies `{older, newer, root, path}`, the evidence of a fork: the newer log provably had `root` at the size of the
 * older head, which has another root. Only the key of the origin can produce such evidence. Never throws, and has the
 * steps of `verifyConsistencyProof`.
 *
 * @example
 * const result = verifyForkProof(JSON.parse(evidence));
 * if (result.valid) show(`${result.older.origin} has signed two histories.`);
 */
export function verifyForkProof(document: unknown): ProvenFork | Refused {
  return refusable(() => {
    const proof = requireDocument(forkProofSchema, document);
    return requireVerdict('forked', proof, proof.root);
  });
}

/** Throws a `Refusal` unless both heads are signed, and the path from `root` proves what is expected. */
function requireVerdict(expected: 'consistent' | 'forked', proof: ConsistencyProof, root: string): ProvenGrowth {
  const older = signedHeadOf(proof.older);
  const newer = signedHeadOf(proof.newer);
  if (older.origin !== newer.origin) {
    throw new Refusal('position', `Expected heads of one origin, found ${older.origin} and ${newer.origin}.`);
  }
  if (older.size > newer.size) {
    throw new Refusal('position', `Expected a newer head of ${older.size} entries or more, found ${newer.size}.`);
  }
  requireSigned(older, 'older head');
  requireSigned(newer, 'newer head');
  const verdict = judgePrefix(proof.older, proof.newer, { root, path: proof.path });
  if (verdict === expected) return { valid: true, older, newer };
  const reason =
    verdict === 'consistent'
      ? 'The path proves that the newer log begins with the older one, so there is no fork.'
      : `The path does not prove that the log of ${newer.size} entries begins with the one of ${older.size}.`;
  throw new Refusal('path', reason);
}
