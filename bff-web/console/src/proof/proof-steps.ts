import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { nobleTreeHash } from '@grapevine/shared/merkle/tree-hash.ts';

/** One level of the path from a leaf to the root. */
export interface ProofStep {
  /** Hash of the node on the path, in hex. */
  readonly hash: string;
  /** Hash of its sibling, from the proof. */
  readonly sibling: string;
  /** Side of the sibling. */
  readonly side: 'left' | 'right';
}

/**
 * Returns the path from the leaf to the root (RFC 9162 section 2.1.3.2) for drawing. The verifier checks whether it
 * leads to the signed root.
 */
export function proofSteps(leaf: string, index: number, size: number, path: readonly string[]): ProofStep[] {
  let hash = fromHex(leaf);
  // No bit shifts, because indexes may have more than 32 bits.
  let place = index;
  let last = size - 1;
  const steps: ProofStep[] = [];
  for (const sibling of path) {
    const isRight = place % 2 === 1 || place === last;
    steps.push({ hash: toHex(hash), sibling, side: isRight ? 'left' : 'right' });
    const other = fromHex(sibling);
    hash = isRight ? nobleTreeHash.node(other, hash) : nobleTreeHash.node(hash, other);
    // The last node of a level without a sibling is moved up unchanged.
    while (isRight && place % 2 === 0 && place !== 0) [place, last] = [half(place), half(last)];
    [place, last] = [half(place), half(last)];
  }
  return steps;
}

const half = (place: number): number => Math.floor(place / 2);
