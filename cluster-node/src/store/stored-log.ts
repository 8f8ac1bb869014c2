/** Reads the log of one origin, from flushed data or from a batch. */
import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type HeadVerifier, originLength } from '@grapevine/shared/log/head.ts';
import { half, type NodeId } from '@grapevine/shared/merkle/geometry.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import type { LocalEntry } from '../log/archived-record.ts';
import type { LogPosition } from '../log/log-position.ts';
import {
  decodeRecord,
  decodeSegment,
  isPrunedRange,
  leafOf,
  minSegmentBytes,
  type PrunedRange,
  type Segment,
  segmentFirstHlc,
  segmentFirstSeq,
  segmentHeadSize,
} from '../log/segment.ts';
import { hashIn, locate, TileReader, tileWidth } from '../log/tiles.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { decodeArchivedSegment, isMissingBodies } from './archived-segment.ts';
import { corrupted, leafMismatch, readStored, unlessCorrupted } from './corruption.ts';
import { sizeOf } from './head-record.ts';
import type { KeyValue, KeyValueReader } from './key-value.ts';
import { afterPrefix, everything, seqKey, seqOfKey, seqsDownFrom, seqsFrom, tileKey, tileOfKey } from './keys.ts';
import type { EntryRange } from './quarantine.ts';
import { mayHavePrunedRanges } from './schema.ts';

/** The hash function and the signature check for logs. */
export interface LogChecks {
  readonly hash: TreeHash;
  readonly verifier: HeadVerifier;
}

/** The origins in the keys of `table`, in order. */
export function* originsIn(reader: KeyValueReader, table: 'heads' | 'segments' | 'tiles'): Generator<string> {
  for (let from: Uint8Array = everything.from; ;) {
    const [next] = reader.range(table, { from, to: everything.to });
    if (next === undefined) return;
    const origin = next[0].slice(0, originLength);
    yield toHex(origin);
    from = afterPrefix(origin);
  }
}

/**
 * The segment of `origin` that contains entry `seq`; `undefined` if the log is shorter. Throws `DataCorruption` if the
 * log has the entry, but its segment cannot be read or is in quarantine.
 */
export function segmentAt(reader: KeyValueReader, origin: string, seq: number): Segment | undefined {
  for (const [key, bytes] of reader.range('segments', seqsDownFrom(origin, seq))) {
    const segment = decodeStoredSegment(origin, seqOfKey(key), bytes);
    if (seq < segment.head.size) return segment;
    break;
  }
  if (seq < sizeOf(reader, origin)) throw corrupted(`Entry ${origin}/${seq}: its segment is missing.`, { origin, seq });
  return undefined;
}

/** Like `segmentAt`, for a caller that decides something by the segment's clock values. */
export function clockCheckedSegmentAt(reader: KeyValueReader, origin: string, seq: number): Segment | undefined {
  const segment = segmentAt(reader, origin, seq);
  return segment && withCheckedClock(segment);
}

/** Whether an entry confirms the clock value in the segment's head, or else its signature does. */
export function hasSoundClock(segment: Segment): boolean {
  const { firstSeq, records } = segment;
  const at = records.findIndex(({ kind }) => kind !== 'erased');
  const entry = unlessCorrupted(() => entryIn(segment, firstSeq + at));
  return entry?.hlc === segmentFirstHlc(segment) + BigInt(at) || nodeHeadVerifier.verify(segment.head);
}

/** Throws `DataCorruption` unless the segment has a sound clock value. */
export function withCheckedClock(segment: Segment): Segment {
  if (hasSoundClock(segment)) return segment;
  const { origin, firstSeq } = segment;
  throw corrupted(`Segment ${origin}/${firstSeq}: the time in its head is not signed.`, { origin, seq: firstSeq });
}

/** The pruned range that contains entry `seq`. Undefined if the entry is not pruned, or its segment cannot be read. */
export function prunedRangeAt(reader: KeyValueReader, origin: string, seq: number): PrunedRange | undefined {
  const segment = mayHavePrunedRanges(reader) ? unlessCorrupted(() => segmentAt(reader, origin, seq)) : undefined;
  return isPrunedRange(segment) ? segment : undefined;
}

/** The segment that starts with entry `firstSeq`. Throws `DataCorruption` if it is missing. */
export function segmentFrom(reader: KeyValueReader, origin: string, firstSeq: number): Segment {
  const bytes = reader.get('segments', seqKey(origin, firstSeq));
  if (bytes !== undefined) return decodeStoredSegment(origin, firstSeq, bytes);
  throw corrupted(`Expected a segment at ${origin}/${firstSeq}, found none.`, { origin, seq: firstSeq });
}

/**
 * The bytes of segments, starting with the segment that contains entry `seq`. Stops at the end of the log or at a
 * missing segment.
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

/** Whether a record of the table `segments` belongs to the log in its key, but its header names another start. */
export function isMisplaced([key, bytes]: KeyValue): boolean {
  const isOfLog = equalBytes(bytes.subarray(1, 1 + originLength), key.subarray(0, originLength));
  return isOfLog && bytes.length >= minSegmentBytes && segmentFirstSeq(bytes) !== seqOfKey(key);
}

/** Entry `seq` of a segment that contains it; `undefined` if it has been erased. */
export function entryIn(segment: Segment, seq: number): LocalEntry | undefined {
  const record = segment.records[seq - segment.firstSeq];
  if (record === undefined || record.kind === 'erased') return undefined;
  const { origin } = segment;
  return readStored(`Entry ${origin}/${seq}`, () => decodeRecord(record), { origin, seq });
}

/** The entries of a segment that have not been erased. */
export function entriesLeftIn(segment: Segment): LocalEntry[] {
  return segment.records.flatMap((_, i) => entryIn(segment, segment.firstSeq + i) ?? []);
}

/**
 * The complete tree nodes of `origin`. Use the result immediately, because it caches tiles of the snapshot that it
 * reads first. It throws `PRUNED` for a node that a pruned range has replaced, and `DataCorruption` for any other node
 * that is missing.
 */
export function treeOf(reader: KeyValueReader, origin: string): NodeReader {
  const tiles = new TileReader((group, tile) => reader.get('tiles', tileKey(origin, group, tile)));
  return {
    node(level, index) {
      // Attribute corruption to the last entry under the node, because that entry's segment completed the node.
      const position = { origin, seq: (index + 1) * 2 ** level - 1 };
      try {
        return readStored(`Tree of ${origin}`, () => tiles.node(level, index), position);
      } catch (error) {
        throw prunedError(reader, origin, { level, index }) ?? error;
      }
    },
  };
}

/** A node is pruned if its parent lies within one pruned range. */
function prunedError(reader: KeyValueReader, origin: string, { level, index }: NodeId): GrapevineError | undefined {
  const parentLeaves = 2 ** (level + 1);
  const prunedRange = prunedRangeAt(reader, origin, half(index) * parentLeaves);
  if (prunedRange === undefined || prunedRange.head.size < (half(index) + 1) * parentLeaves) return undefined;
  const entries = `${prunedRange.firstSeq} to ${prunedRange.head.size - 1}`;
  return new GrapevineError('PRUNED', `The entries ${entries} of origin ${origin} have been pruned.`);
}

/** The id of an entry of the log, even if the entry is erased. Undefined if it is pruned. Throws `DataCorruption`. */
export function idAt(reader: KeyValueReader, origin: string, seq: number): Uint8Array | undefined {
  return prunedRangeAt(reader, origin, seq) === undefined ? treeOf(reader, origin).node(0, seq) : undefined;
}

/** The id of an entry by the tree. Throws `DataCorruption` if its segment can be read, and contradicts that id. */
export function checkedIdAt(reader: KeyValueReader, { origin, seq }: LogPosition): string {
  const id = treeOf(reader, origin).node(0, seq);
  const segment = unlessCorrupted(() => segmentAt(reader, origin, seq));
  const record = segment?.records[seq - segment.firstSeq];
  if (record === undefined || equalBytes(leafOf(nodeTreeHash, record), id)) return toHex(id);
  throw leafMismatch({ origin, seq });
}

/** The leaves that the stored tree has in a range, with their sequence numbers. Pruned entries cost no time. */
export function* storedLeaves(
  reader: KeyValueReader,
  { origin, firstSeq, endSeq }: EntryRange,
): Generator<[seq: number, hash: Uint8Array]> {
  const from = tileKey(origin, 0, Math.floor(firstSeq / tileWidth));
  for (const [key, tile] of reader.range('tiles', { from, to: tileKey(origin, 0, Math.ceil(endSeq / tileWidth)) })) {
    const start = tileOfKey(key).tile * tileWidth;
    for (let seq = Math.max(firstSeq, start); seq < Math.min(endSeq, start + tileWidth); seq++) {
      const hash = hashIn(tile, locate(0, seq).offset);
      if (hash !== undefined) yield [seq, hash];
    }
  }
}

/**
 * Decodes the stored segment of `origin` that starts with entry `firstSeq`. Throws `DataCorruption` if the bytes are
 * not that segment.
 */
export function decodeStoredSegment(origin: string, firstSeq: number, bytes: Uint8Array): Segment {
  const position = { origin, seq: firstSeq };
  const segment = readStored(
    `Segment ${origin}/${firstSeq}`,
    () => (isMissingBodies(bytes) ? decodeArchivedSegment(bytes) : decodeSegment(bytes)),
    position,
  );
  if (segment.origin === origin && segment.firstSeq === firstSeq) return segment;
  throw corrupted(`Segment ${origin}/${firstSeq}: found ${segment.origin}/${segment.firstSeq} in its place.`, position);
}

export interface FoundEntry {
  readonly entry: LocalEntry;
  readonly segment: Segment;
}

/**
 * Returns an entry with its segment, or undefined if the log is shorter or the entry is erased. Throws
 * `DataCorruption`.
 */
export function findEntry(reader: KeyValueReader, origin: string, seq: number): FoundEntry | undefined {
  const segment = segmentAt(reader, origin, seq);
  const entry = segment && entryIn(segment, seq);
  return entry && segment && { entry, segment };
}

/**
 * Returns a reader of entries that decodes a segment only once as long as consecutive calls ask for entries of that
 * segment.
 */
export function entryReader(
  reader: KeyValueReader,
): (position: LogPosition & Pick<Segment, 'firstSeq'>) => LocalEntry | undefined {
  let segment: Segment | undefined;
  return ({ origin, firstSeq, seq }) => {
    if (segment?.origin !== origin || segment.firstSeq !== firstSeq) segment = segmentFrom(reader, origin, firstSeq);
    return entryIn(segment, seq);
  };
}
