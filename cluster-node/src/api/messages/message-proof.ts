import type { MessageProof } from '@grapevine/shared/contracts/cluster/proof.ts';
import { type Entry, encodeEntry } from '@grapevine/shared/log/entry.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { headToJson } from '../../integrity/forks/signed-head.ts';
import type { ClusterNode } from '../../node/cluster-node.ts';
import { requireLog } from '../cluster/require-log.ts';

/** The position of a message. `entry` is undefined if it has been erased. */
export interface ProvablePosition {
  readonly id: string;
  readonly origin: string;
  readonly seq: number;
  readonly entry: Entry | undefined;
}

/**
 * Returns the proof that a message is in its origin's log, for the newest head that this node has flushed (RFC 6962,
 * section 2.1.1).
 */
export function messageProof(service: ClusterNode, treeHash: TreeHash, position: ProvablePosition): MessageProof {
  const { id, origin, seq, entry } = position;
  const tree = requireLog(service, treeHash, origin, seq + 1);
  const { head } = tree;
  const path = tree.inclusion(seq, Uint8Array.fromHex(id));
  return {
    id,
    origin,
    seq,
    treeSize: head.size,
    path: path.map((hash) => hash.toHex()),
    // Each entry has exactly one encoding, so these are the bytes that its origin signed.
    entry: entry === undefined ? null : encodeEntry(entry).toBase64(),
    head: headToJson(head),
  };
}
