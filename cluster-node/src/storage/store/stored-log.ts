/** Reads the log of one origin, from flushed data or from a batch. */
import { toHex } from '@grapevine/shared/log/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { TileReader } from '@grapevine/shared/merkle/tiles.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { LocalEntry } from '../../replication/wire/archived-record.ts';
import {
  decodeRecord,
  decodeSegment,
  minSegmentBytes,
  type Segment,
  segmentFirstSeq,
  segmentHeadSize,
} from '../../replication/wire/segment.ts';
import { decodeArchivedSegment, lacksBodies } from './archived-segment.ts';
import { damaged, readStored } from './damage.ts';
import { sizeOf } from './head-record.ts';
import type { KeyValueReader } from './key-value.ts';
import { afterPrefix, everything, seqKey, seqOfKey, seqsDownFrom, seqsFrom, tileKey } from './keys.ts';

/** The origins in the keys of `table`, in order. */
export function* originsIn(reader: KeyValueReader, table: 'heads' | 'segments' | 'tiles'): Generator<string> {
  for (let from: Uint8Array = everything.from; ; ) {
    const [next] = reader.range(table, { from, to: everything.to });
    if (next === undefined) return;
    const origin = next[0].slice(0, originLength);
    yield toHex(origin);
    from = afterPrefix(origin);
  }
}

/**
 * The segment of `origin` that contains entry `seq`; `undefined` if the log is shorter. Throws `DataDamage` if the log has
 * the entry, but its segment cannot be read or is in quarantine.
 */
export function segmentAt(reader: KeyValueReader, origin: string, seq: number): Segment | undefined {
  for (const [key, bytes] of reader.range('segments', seqsDownFrom(origin, seq))) {
    const segment = decodeStoredSegment(origin, seqOfKey(key), bytes);
    if (seq < segment.head.size) return segment;
    break;
  }
  if (seq < sizeOf(reader, origin)) throw damaged(`Entry ${origin}/${seq}: its segment is missing.`, { origin, seq });
  return undefined;
}

/** The segment that starts with entry `firstSeq`. Throws `DataDamage` if it is missing. */
export function segmentFrom(reader: KeyValueReader, origin: string, firstSeq: number): Segment {
  const bytes = reader.get('segments', seqKey(origin, firstSeq));
  if (bytes !== undefined) return decodeStoredSegment(origin, firstSeq, bytes);
  throw damaged(`Expected a segment at ${origin}/${firstSeq}, found none.`, { origin, seq: firstSeq });
}

/**
 * The bytes of segments, starting with the one that contains entry `seq`. Stops at the end of the log or at a missing
 * segment.
 */
export function* segmentBytesFrom(reader: KeyValueReader, origin: string, seq: number): Generator<Uint8Array> {
  let next = segmentAt(reader, origin, seq)?.firstSeq;
  if (next === undefined) return;
  for (const [key, bytes] of reader.range('segments', seqsFrom(origin, next))) {
    if (seqOfKey(key) !== next || bytes.length < minSegmentBytes || segmentFirstSeq(bytes) !== next) return;
    yield bytes;
    next = segmentHeadSize(bytes);
  }
}

/** Entry `seq` of a segment that contains it; `undefined` if it has been erased. */
export function entryIn(segment: Segment, seq: number): LocalEntry | undefined {
  const record = segment.records[seq - segment.firstSeq];
  if (record === undefined || record.kind === 'erased') return undefined;
  const { origin } = segment;
  return readStored(`Entry ${origin}/${seq}`, () => decodeRecord(record), { origin, seq });
}

/**
 * The complete tree nodes of `origin`. Use the result immediately, because it caches tiles of the snapshot that it reads
 * first.
 */
export function treeOf(reader: KeyValueReader, origin: string): NodeReader {
  const tiles = new TileReader((group, tile) => reader.get('tiles', tileKey(origin, group, tile)));
  return {
    // Attribute damage to the last entry under the node, whose segment completed it.
    node: (level, index) =>
      readStored(`Tree of ${origin}`, () => tiles.node(level, index), { origin, seq: (index + 1) * 2 ** level - 1 }),
  };
}

/**
 * Decodes the stored segment of `origin` that starts with entry `firstSeq`. Throws `DataDamage` if the bytes are not that
 * segment.
 */
export function decodeStoredSegment(origin: string, firstSeq: number, bytes: Uint8Array): Segment {
  const place = { origin, seq: firstSeq };
  const segment = readStored(
    `Segment ${origin}/${firstSeq}`,
    () => (lacksBodies(bytes) ? decodeArchivedSegment(bytes) : decodeSegment(bytes)),
    place,
  );
  if (segment.origin === origin && segment.firstSeq === firstSeq) return segment;
  throw damaged(`Segment ${origin}/${firstSeq}: found ${segment.origin}/${segment.firstSeq} in its place.`, place);
}
