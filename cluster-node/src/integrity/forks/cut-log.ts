/** Removes the newest entries of a log. A node does so only when it replaces its branch of a forked log. */

import { hashLength, type TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { isPrunedRange, type Segment } from '../../log/segment.ts';
import { hashesInTile, leavesOfTile, tileLevels, tileWidth } from '../../log/tiles.ts';
import { rewindProgress } from '../../retention/progress.ts';
import type { Batch } from '../../store/batch.ts';
import { corrupted } from '../../store/corruption.ts';
import { forgetRequested } from '../../store/erasure-notes/erased-on-request.ts';
import { encodeHeadRecord, readHead } from '../../store/head-record.ts';
import type { Indexes } from '../../store/indexes/indexes.ts';
import { forgetSpentKeys } from '../../store/indexes/spent-keys.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { originKey, seqKey, tileKey, tileOfKey } from '../../store/keys.ts';
import { replaceSegments } from '../../store/replace-segments.ts';
import { segmentAt } from '../../store/stored-log.ts';
import { eraseEntries } from '../../views/erasure/erasure.ts';
import { keepHorizons } from '../../views/erasure/horizons.ts';

/** Bytes of segments removed in one step. Commits wait for some milliseconds meanwhile. */
const stepBytes = 128 * 1024;
/** The highest possible tile number. */
const lastTile = 2 ** 48 - 1;

/** The segment that contains entry `seq`, which the log must have. Throws `DataCorruption` if it cannot be read. */
export function requireSegment(reader: KeyValueReader, origin: string, seq: number): Segment {
  const segment = segmentAt(reader, origin, seq);
  if (segment === undefined) throw corrupted(`Expected a segment with entry ${origin}/${seq}, found none.`, { origin });
  return segment;
}

/**
 * Removes segments from the end of a log, its tree and the views, until the log has `size` entries or the step is full.
 * A segment must end at `size`. Each step leaves a complete log with matching views. Returns whether another step is
 * needed. Throws `DataCorruption` if something cannot be read; `batch` must then be discarded.
 */
export function cutLog(batch: Batch, indexes: Indexes, hash: TreeHash, origin: string, size: number): boolean {
  const restoreHorizons = keepHorizons(batch, origin);
  let bytes = 0;
  let end = readHead(batch, origin)?.head.size ?? 0;
  while (end > size && bytes < stepBytes) {
    const segment = requireSegment(batch, origin, end - 1);
    const seqs = segment.records.map((_, i) => segment.firstSeq + i);
    if (!isPrunedRange(segment)) eraseEntries(batch, indexes, hash, segment, seqs);
    replaceSegments(batch, { kind: 'cut', key: seqKey(origin, segment.firstSeq) });
    forgetRequested(batch, { origin, firstSeq: segment.firstSeq, endSeq: segment.head.size });
    cutHead(batch, origin, segment.firstSeq);
    end = segment.firstSeq;
    bytes += segment.bytes.length;
  }
  cutTiles(batch, origin, end);
  // These messages are treated as never stored, and may be published again.
  forgetSpentKeys(batch, origin, end);
  rewindProgress(batch, origin, end);
  restoreHorizons(end);
  // Lookups ignore index records of removed entries. The flush makes a restart read the log from here on.
  indexes.flush(batch);
  return end > size;
}

/** Restores the head that the origin signed with the segment that is now the last segment. */
function cutHead(batch: Batch, origin: string, size: number): void {
  const ordinal = readHead(batch, origin)?.ordinal ?? 0;
  if (size === 0) batch.delete('heads', originKey(origin));
  else {
    const { head } = requireSegment(batch, origin, size - 1);
    batch.put('heads', originKey(origin), encodeHeadRecord({ ordinal, head }));
  }
}

/** Truncates tiles to `size` leaves. Tiles only grow at their end, so the rest stays valid. */
function cutTiles(batch: Batch, origin: string, size: number): void {
  for (let group = 0, nodes = size; ; group++, nodes = Math.floor(nodes / 2 ** tileLevels)) {
    const first = Math.floor(nodes / tileWidth);
    const range = { from: tileKey(origin, group, first), to: tileKey(origin, group, lastTile) };
    const tiles = [...batch.range('tiles', range)];
    for (const [key, bytes] of tiles) {
      const length = hashesInTile(leavesOfTile(tileOfKey(key), size)) * hashLength;
      if (length === 0) batch.delete('tiles', key.slice());
      else if (bytes.length > length) batch.put('tiles', key.slice(), bytes.slice(0, length));
    }
    // Each group has fewer nodes than the group below it, so all groups above an empty group are empty.
    if (tiles.length === 0 && nodes === 0) return;
  }
}
