import type { RawDatabase, ScannedReader } from '../key-value.ts';
import { isMisplaced } from '../stored-log.ts';
import { isSearchable } from './striped-records.ts';

/** The order is `unknown` if there are too many segments to check their order. */
export type SegmentOrder = 'sorted' | 'unsorted' | 'unknown';

/** The node pauses while it reads and rewrites its segments. This many bytes of them take some seconds. */
const maxBytes = 128 * 1024 * 1024;

/**
 * Checks whether a search finds every segment. A corrupted key that is out of order hides its neighbours from reads and
 * writes, and cannot be deleted.
 */
export function segmentOrderIn(database: ScannedReader): SegmentOrder {
  let bytes = 0;
  for (const [, value] of database.scan('segments')) {
    bytes += value.length;
    if (bytes > maxBytes) return 'unknown';
  }
  return isSearchable(database, 'segments') ? 'sorted' : 'unsorted';
}

/** Rewrites the segments in the order of their keys. If a corrupted key equals a sound key, the sound segment stays. */
export function sortSegments(database: RawDatabase): Promise<void> {
  const soundKeys = new Set<string>();
  for (const record of database.scan('segments')) if (!isMisplaced(record)) soundKeys.add(record[0].toHex());
  return database.rewrite('segments', (record) => !isMisplaced(record) || !soundKeys.has(record[0].toHex()));
}
