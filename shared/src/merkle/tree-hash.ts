import { sha256 } from '@noble/hashes/sha2.js';

/** Length of one hash in bytes. */
export const hashLength = 32;

/**
 * The hashes of an RFC 6962 tree (section 2.1). Leaves and inner nodes have different prefixes, so that an inner node cannot
 * pass for a leaf. Code receives the implementation as a parameter, because the fastest one differs between Node and
 * browsers.
 */
export interface TreeHash {
  /** SHA-256(0x00 ‖ data). */
  leaf(data: Uint8Array): Uint8Array;
  /** Applies `leaf` to each item. Returns the results, concatenated. */
  leaves(items: readonly Uint8Array[]): Uint8Array;
  /** SHA-256(0x01 ‖ left ‖ right). */
  node(left: Uint8Array, right: Uint8Array): Uint8Array;
  /** Applies `node` to each pair of an even number of concatenated hashes. Returns the results, concatenated. */
  parents(children: Uint8Array): Uint8Array;
}

/** Returns a view of one of several concatenated hashes. */
export function hashAt(hashes: Uint8Array, index: number): Uint8Array {
  return hashes.subarray(index * hashLength, (index + 1) * hashLength);
}

/** An implementation that runs everywhere, including browsers. */
export const nobleTreeHash: TreeHash = {
  leaf(data) {
    return sha256.create().update(leafPrefix).update(data).digest();
  },
  leaves(items) {
    const hashes = new Uint8Array(items.length * hashLength);
    for (const [i, data] of items.entries()) hashes.set(nobleTreeHash.leaf(data), i * hashLength);
    return hashes;
  },
  node(left, right) {
    return sha256.create().update(nodePrefix).update(left).update(right).digest();
  },
  parents(children) {
    const parents = new Uint8Array(children.length / 2);
    for (let at = 0; at < parents.length; at += hashLength) {
      const pair = children.subarray(2 * at, 2 * (at + hashLength));
      parents.set(sha256.create().update(nodePrefix).update(pair).digest(), at);
    }
    return parents;
  },
};

const leafPrefix = Uint8Array.of(0);
const nodePrefix = Uint8Array.of(1);
const rootOfNothing = sha256(new Uint8Array(0));

/**
 * The root of a tree without leaves: SHA-256 of nothing. Returns a new array each time, so that callers cannot change it for
 * others.
 */
export function emptyRoot(): Uint8Array {
  return rootOfNothing.slice();
}
