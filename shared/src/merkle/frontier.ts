import { pooledBytes } from '../encoding/pooled-bytes.ts';
import { half, peaks } from './geometry.ts';
import { emptyRoot, hashLength, type TreeHash } from './tree-hash.ts';

/**
 * Receives neighbouring tree nodes of one level, starting with number `first`, that were completed together. `hashes`
 * contains their hashes, concatenated.
 */
export type NodeSink = (level: number, first: number, hashes: Uint8Array) => void;

/**
 * The right edge of an RFC 6962 tree. The frontier stores only the roots of the complete subtrees, at most 48 hashes,
 * which is enough to append leaves and to compute the root. Appending takes one node hash per leaf on average.
 */
export class Frontier {
  readonly #hash: TreeHash;
  /** At index `level`, the root of the complete subtree of 2^level leaves, if the size has that bit set. */
  readonly #peaks: (Uint8Array | undefined)[] = [];
  #size = 0;

  constructor(hash: TreeHash) {
    this.#hash = hash;
  }

  /**
   * Restores a tree of `size` leaves from the hashes that `peaks()` returned. Throws `RangeError` if they do not match
   * the size.
   */
  static fromPeaks(hash: TreeHash, size: number, hashes: readonly Uint8Array[]): Frontier {
    const places = peaks(size);
    if (places.length !== hashes.length || hashes.some((peak) => peak.length !== hashLength)) {
      throw new RangeError(`Expected ${places.length} peaks of 32 bytes for size ${size}, found ${hashes.length}.`);
    }
    const frontier = new Frontier(hash);
    for (const [i, { level }] of places.entries()) frontier.#peaks[level] = hashes[i];
    frontier.#size = size;
    return frontier;
  }

  /** Number of leaves. */
  get size(): number {
    return this.#size;
  }

  /** The roots of the complete subtrees, largest first, in the order of `geometry.peaks(size)`. */
  peaks(): Uint8Array[] {
    return this.#peaks.filter((peak) => peak !== undefined).reverse();
  }

  clone(): Frontier {
    const copy = new Frontier(this.#hash);
    copy.#peaks.push(...this.#peaks);
    copy.#size = this.#size;
    return copy;
  }

  root(): Uint8Array {
    return foldPeaks(this.#hash, this.peaks());
  }

  /**
   * Appends one or more leaf hashes, concatenated. Appending many at once is faster. Calls `onComplete` for all nodes
   * that become complete, including the leaves, from the lowest level up and from left to right. The callback may keep
   * the arrays. The arrays are new, except for the leaves, which are `leafHashes` itself.
   */
  append(leafHashes: Uint8Array, onComplete?: NodeSink): void {
    if (leafHashes.length % hashLength !== 0) {
      throw new RangeError(`Expected hashes of 32 bytes, found ${leafHashes.length} bytes.`);
    }
    this.appendSubtrees(0, leafHashes, onComplete);
  }

  /** Like `append`, for the roots of complete subtrees of 2^`lowest` leaves. The size must be a multiple of that. */
  appendSubtrees(lowest: number, hashes: Uint8Array, onComplete?: NodeSink): void {
    let first = this.#size / 2 ** lowest;
    this.#size += (hashes.length / hashLength) * 2 ** lowest;
    for (let level = lowest, run = hashes; run.length > 0; level++) {
      onComplete?.(level, first, run);
      const pairs = this.#pairUp(level, run);
      run = pairs.length === 0 ? pairs : this.#hash.parents(pairs);
      first = half(first);
    }
  }

  /**
   * Returns the hashes that have both siblings now, including the waiting peak before `run`. A last hash without a
   * sibling becomes the waiting peak.
   */
  #pairUp(level: number, run: Uint8Array): Uint8Array {
    const waiting = this.#peaks[level];
    const children = waiting === undefined ? run : concat(waiting, run);
    const paired = children.length - (children.length % (2 * hashLength));
    // Copy the hash, so that it does not keep the whole batch in memory. `slice()` would return a view if the caller
    // passed a Buffer.
    this.#peaks[level] = paired < children.length ? new Uint8Array(children.subarray(paired)) : undefined;
    return children.subarray(0, paired);
  }
}

/**
 * The root over complete subtrees, largest first. Each subtree is combined with everything to its right (RFC 6962,
 * section 2.1).
 */
export function foldPeaks(hash: TreeHash, hashes: readonly Uint8Array[]): Uint8Array {
  const last = hashes.at(-1);
  if (last === undefined) return emptyRoot();
  return hashes.slice(0, -1).reduceRight((right, left) => hash.node(left, right), last);
}

function concat(a: Uint8Array, b: Uint8Array): Uint8Array {
  const both = pooledBytes(a.length + b.length);
  both.set(a);
  both.set(b, a.length);
  return both;
}
