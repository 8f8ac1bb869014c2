import { sha256 } from '@noble/hashes/sha2.js';
import { pooledBytes } from '../encoding/pooled-bytes.ts';

/** Length of one hash in bytes. */
export const hashLength = 32;

/**
 * The hashes of an RFC 6962 tree (section 2.1). Leaves and inner nodes have different prefixes, so that an inner node
 * cannot pass for a leaf. Code receives the implementation as a parameter, because browsers have no node:crypto.
 */
export interface TreeHash {
  /** SHA-256(0x00 ‖ data). */
  leaf(data: Uint8Array): Uint8Array;
  /** SHA-256(0x01 ‖ left ‖ right). */
  node(left: Uint8Array, right: Uint8Array): Uint8Array;
  /** Applies `node` to each pair of an even number of concatenated hashes. Returns the results, concatenated. */
  parents(children: Uint8Array): Uint8Array;
}

/** Returns a view of one of several concatenated hashes. */
export function hashAt(hashes: Uint8Array, index: number): Uint8Array {
  return hashes.subarray(index * hashLength, (index + 1) * hashLength);
}

const leafPrefix = 0;
const nodePrefix = 1;
/** Leaves up to this length share one buffer, because allocating a buffer takes longer than hashing a short leaf. */
const sharedLeafBytes = 16_384;

/** Builds the hashes of a tree from a platform's SHA-256, which must not keep its input. */
export function treeHashWith(digest: (bytes: Uint8Array) => Uint8Array): TreeHash {
  const leafInput = new Uint8Array(1 + sharedLeafBytes);
  const nodeInput = new Uint8Array(1 + 2 * hashLength).fill(nodePrefix);

  function leaf(data: Uint8Array): Uint8Array {
    const length = 1 + data.length;
    const input = length <= leafInput.length ? leafInput.subarray(0, length) : new Uint8Array(length);
    input[0] = leafPrefix;
    input.set(data, 1);
    return digest(input);
  }

  function node(left: Uint8Array, right: Uint8Array): Uint8Array {
    nodeInput.set(left, 1);
    nodeInput.set(right, 1 + hashLength);
    return digest(nodeInput);
  }

  return {
    leaf,
    node,
    parents(children) {
      const parents = pooledBytes(children.length / 2);
      for (let at = 0; at < parents.length; at += hashLength) {
        nodeInput.set(children.subarray(2 * at, 2 * (at + hashLength)), 1);
        parents.set(digest(nodeInput), at);
      }
      return parents;
    },
  };
}

/** Runs everywhere, including browsers. */
export const nobleTreeHash = treeHashWith(sha256);

const rootOfNothing = sha256(new Uint8Array(0));

/**
 * The root of a tree without leaves: SHA-256 of nothing. Returns a new array each time, so that callers cannot change
 * the root for other callers.
 */
export function emptyRoot(): Uint8Array {
  return rootOfNothing.slice();
}
