import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { checkSegmentContent, leafOf } from '../../log/segment.ts';
import { corrupted } from '../../store/corruption.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { decodeStoredSegment } from '../../store/stored-log.ts';

/** A decoded segment that has the expected origin and position. */
export type FoundSegment = Omit<CheckedSegment, 'nodes'>;

/**
 * Decodes the segment of `origin` that starts with entry `firstSeq` and hashes its records. Throws `DataCorruption` if
 * it does not decode, or if its entries have another origin or position. Does not check its root and signature.
 */
export function readSegment(origin: string, firstSeq: number, bytes: Uint8Array, hash: TreeHash): FoundSegment {
  const segment = decodeStoredSegment(origin, firstSeq, bytes);
  const entries = checkSegmentContent(segment);
  if (entries === undefined) {
    throw corrupted(`Segment ${origin}/${firstSeq}: its entries have the wrong origin or position.`, {
      origin,
      seq: firstSeq,
    });
  }
  const leaves = segment.records.map((record) => leafOf(hash, record));
  return { segment, entries, leafHashes: new Uint8Array(Buffer.concat(leaves)) };
}
