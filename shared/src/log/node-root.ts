import { ByteWriter } from '../encoding/bytes.ts';
import type { TreeHash } from '../merkle/tree-hash.ts';
import { type Head, originLength } from './head.ts';

const leafLength = originLength + 6 + 32;

/**
 * The leaf hash of one origin in a node's root, which is the RFC 6962 root over one leaf per origin with entries
 * (origin 16 bytes, size u48, root 32 bytes), sorted by origin.
 */
export function nodeLeaf(hash: TreeHash, head: Pick<Head, 'origin' | 'size' | 'root'>): Uint8Array {
  const writer = new ByteWriter(leafLength, leafLength);
  writer.hex(head.origin);
  writer.u48(head.size);
  writer.bytes(head.root);
  return hash.leaf(writer.take());
}
