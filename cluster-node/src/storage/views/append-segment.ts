import { TileWriter } from '@grapevine/shared/merkle/tiles.ts';
import { encodeStoredSegment } from '../store/archived-segment.ts';
import type { Batch } from '../store/batch.ts';
import { encodeHeadRecord, readHead } from '../store/head-record.ts';
import type { Indexes } from '../store/indexes.ts';
import { originKey, seqKey, tileKey } from '../store/keys.ts';
import type { CheckedSegment } from '../store/log-store.ts';
import { projectSegment } from './projection.ts';

/**
 * Appends a segment to its log, and updates the tree and the views. Throws `UNAVAILABLE` if there is no room for a new
 * origin.
 */
export function appendSegment(batch: Batch, indexes: Indexes, checked: CheckedSegment): void {
  const { segment, nodes } = checked;
  const { origin, firstSeq, head } = segment;
  indexes.reserve(batch, segment.records.length);
  const ordinal = readHead(batch, origin)?.ordinal ?? indexes.ordinals.assign(batch, origin);
  // A peer sends a segment without its bodies if the archive has lost them.
  const isBodiless = segment.records.some(({ kind }) => kind === 'archived');
  batch.put('segments', seqKey(origin, firstSeq), isBodiless ? encodeStoredSegment(segment) : segment.bytes);
  const tiles = new TileWriter((group, tile) => batch.get('tiles', tileKey(origin, group, tile)));
  for (const { level, first, hashes } of nodes) tiles.add(level, first, hashes);
  for (const { group, tile, bytes } of tiles.take()) batch.put('tiles', tileKey(origin, group, tile), bytes);
  batch.put('heads', originKey(origin), encodeHeadRecord({ ordinal, head }));
  projectSegment(batch, indexes, checked, ordinal);
}
