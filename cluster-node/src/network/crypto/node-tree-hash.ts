import { hash } from 'node:crypto';
import { pooledBytes } from '@grapevine/shared/encoding/pooled-bytes.ts';
import { hashLength, treeHashWith } from '@grapevine/shared/merkle/tree-hash.ts';

/** The options for `hash`. Passing `outputLength` saves Node the check whether the algorithm needs a length. */
const output = { outputEncoding: 'latin1', outputLength: hashLength } as const;

/** Copies the digest out of a string: for a tree node, that takes 0.3 µs, and a digest in a new Buffer 0.9 µs. */
export function sha256(input: Uint8Array | string): Uint8Array {
  const bytes = pooledBytes(hashLength);
  const text = hash('sha256', input, output);
  for (let i = 0; i < hashLength; i++) bytes[i] = text.charCodeAt(i);
  return bytes;
}

/** The tree hashes of a node, with node:crypto. */
export const nodeTreeHash = treeHashWith(sha256);
