/**
 * The fastest tree hashes that we found for Node. Measured in µs per hash, for 65 and 350 bytes (Node 26.10):
 *
 * - `crypto.hash` into a latin1 string, and that into bytes: 0.30 and 0.55; into a new Buffer: 0.90 and 1.04
 * - as-sha256: 0.77 and 2.1 (its batches of four only hash 64 bytes, without RFC 6962's prefix)
 * - `createHash`: 1.25 and 1.6; @noble/hashes: 1.3 and 2.5
 * - OpenSSL through node:ffi: 0.65, because the call costs more than the hash
 * - four inner nodes at once in vectors: 0.14 each
 *
 * So runs of inner nodes and of short leaves are hashed in vectors, and single hashes with `crypto.hash`.
 */
import { createHash, hash } from 'node:crypto';
import { pooledBytes } from '@grapevine/shared/log/pooled-bytes.ts';
import { hashLength, type TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { wordsOf } from '@grapevine/shared/merkle/words.ts';
import { LeafLanes, maxLeafBytes } from './four-lanes/leaf-lanes.ts';
import { maxPairs, pairLanes } from './four-lanes/pair-lanes.ts';
import { lanes } from './four-lanes/sha256-code.ts';

/**
 * With the length given, Node does not have to check whether the algorithm needs one. That saves a tenth of a short hash.
 */
const output = { outputEncoding: 'latin1', outputLength: hashLength } as const;

/** Up to this length, a leaf is copied behind its prefix. For longer leaves, copying would cost more than `createHash`. */
const copiedLeafBytes = 16_384;

/** Not a Buffer: creating a view of one takes twice as long. */
const leafInput = new Uint8Array(1 + copiedLeafBytes);

const { pairs, run } = pairLanes();
const leafLanes = new LeafLanes();

const nodeInput = Buffer.alloc(1 + 2 * hashLength, 1);

export const fastTreeHash: TreeHash = {
  leaf(data) {
    if (data.length > copiedLeafBytes) {
      return createHash('sha256').update(leafInput.subarray(0, 1)).update(data).digest();
    }
    leafInput.set(data, 1);
    return hashOf(leafInput.subarray(0, 1 + data.length));
  },
  leaves(items) {
    const hashes = pooledBytes(items.length * hashLength);
    const words = wordsOf(hashes);
    items.forEach((data, i) => {
      if (items.length > 1 && data.length <= maxLeafBytes) leafLanes.add(data, words, i);
      else hashes.set(fastTreeHash.leaf(data), i * hashLength);
    });
    leafLanes.flush(words);
    return hashes;
  },
  node(left, right) {
    nodeInput.set(left, 1);
    nodeInput.set(right, 1 + hashLength);
    return hashOf(nodeInput);
  },
  parents(children) {
    const parents = pooledBytes(children.length / 2);
    for (let at = 0; at < children.length; at += maxPairs * 2 * hashLength) {
      const some = children.subarray(at, at + maxPairs * 2 * hashLength);
      pairs.set(some);
      // Unused lanes hash data of an earlier run. Their results are ignored.
      run(Math.ceil(some.length / (2 * hashLength * lanes)));
      parents.set(pairs.subarray(0, some.length / 2), at / 2);
    }
    return parents;
  },
};

function hashOf(input: Uint8Array): Uint8Array {
  const bytes = pooledBytes(hashLength);
  const text = hash('sha256', input, output);
  for (let i = 0; i < hashLength; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}
