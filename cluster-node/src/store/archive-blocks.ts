/**
 * How the segments of a log are stored in the archive. A *block* consists of the segments that start among 256
 * consecutive entries, from a multiple of 256 on. The block's object contains these segments as `segment-frames.ts`
 * describes. A segment with one large message has an object of its own, which limits the size of the other objects. An
 * object is named after the log, its first entry, and the root that the origin has signed at its end. So all nodes give
 * one name to the same content, even when they do not have all bodies.
 */
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import { entryLength, isPrunedRange, maxSharedRecordBytes, type PrunedRange, type Segment } from '../log/segment.ts';
import { isMissingBodies } from './archived-segment.ts';
import { unlessCorrupted } from './corruption.ts';
import { sizeOf } from './head-record.ts';
import type { KeyValueReader } from './key-value.ts';
import { seqKey, seqOfKey } from './keys.ts';
import type { EntryRange } from './quarantine.ts';
import { decodeStoredSegment, prunedRangeAt, segmentAt, treeOf } from './stored-log.ts';

export const blockEntries = 256;

/** One object of the archive, and its segments as this node has them. */
export interface ArchivedObject {
  readonly name: string;
  readonly segments: readonly Segment[];
  /** Whether some of its segments may be missing here, because they are in quarantine. */
  readonly isIncomplete: boolean;
  /** The tree of their log. */
  readonly tree: NodeReader;
}

export function blockStart(seq: number): number {
  return seq - (seq % blockEntries);
}

/**
 * The objects of the block that starts at `start`. Undefined if the log does not have the whole block yet. Leaves out
 * segments in quarantine. Throws `DataCorruption`.
 */
export function objectsOf(reader: KeyValueReader, origin: string, start: number): ArchivedObject[] | undefined {
  if (sizeOf(reader, origin) < start + blockEntries) return undefined;
  const name = blockName(reader, origin, start);
  const range = { from: seqKey(origin, start), to: seqKey(origin, start + blockEntries) };
  const segments = Array.from(reader.range('segments', range), ([key, bytes]) =>
    decodeStoredSegment(origin, seqOfKey(key), bytes),
  );
  const tree = treeOf(reader, origin);
  const large = segments.filter(isLarge).map((segment) => largeObject(segment, tree));
  const shared = segments.filter((segment) => !isLarge(segment) && !isPrunedRange(segment));
  return shared.length === 0 || name === undefined
    ? large
    : [{ name, segments: shared, isIncomplete: isIncomplete(reader, start, segments), tree }, ...large];
}

/** The start of the block after the block at `start`, skipping blocks that lie within a pruned range. */
export function nextBlock(reader: KeyValueReader, origin: string, start: number): number {
  const next = start + blockEntries;
  return blockStart(prunedRangeAt(reader, origin, next)?.head.size ?? next);
}

/** The object with this name. Undefined if the log has no such object. Throws `DataCorruption`. */
export function objectNamed(reader: KeyValueReader, name: string): ArchivedObject | undefined {
  const [, origin = '', large, seq] = /^(\w+)\/(large\/)?(\d+)-/.exec(name) ?? [];
  if (large === undefined) return objectsOf(reader, origin, Number(seq))?.find((object) => object.name === name);
  const segment = segmentAt(reader, origin, Number(seq));
  return segment !== undefined && largeName(segment) === name
    ? largeObject(segment, treeOf(reader, origin))
    : undefined;
}

/** The name of the object with a segment's bodies. Undefined if its block has no object. Throws `DataCorruption`. */
export function objectNameOf(reader: KeyValueReader, segment: Segment): string | undefined {
  return isLarge(segment) ? largeName(segment) : blockName(reader, segment.origin, blockStart(segment.firstSeq));
}

/** The name of the object of the block with entry `seq`. Undefined if there is none. Throws `DataCorruption`. */
export function sharedNameAt(reader: KeyValueReader, origin: string, seq: number): string | undefined {
  const segment = segmentAt(reader, origin, seq);
  return segment === undefined || isPrunedRange(segment)
    ? undefined
    : blockName(reader, origin, blockStart(segment.firstSeq));
}

/**
 * The name that entry `seq` would give its own object. Undefined if the entry shares its segment with other entries.
 * Throws `DataCorruption`.
 */
export function largeNameAt(reader: KeyValueReader, origin: string, seq: number): string | undefined {
  const segment = segmentAt(reader, origin, seq);
  return segment?.records.length === 1 ? largeName(segment) : undefined;
}

/**
 * The name of the object of the block that starts at `start`. Undefined if the block is incomplete, or if its last
 * entry is pruned: nodes with an archive prune that entry last. Throws `DataCorruption`.
 */
export function blockName(reader: KeyValueReader, origin: string, start: number): string | undefined {
  // Segments have at most as many entries as a block, so the segment with the block's last entry starts inside the
  // block.
  const last = segmentAt(reader, origin, start + blockEntries - 1);
  return last === undefined || isPrunedRange(last) ? undefined : blockNameOf(last);
}

/**
 * A block's archive object is named after the block's last segment, so pruning that segment makes the object impossible
 * to find. If `range` contains that segment, returns the starts of the block's segments before `range` that have bodies
 * in the archive and lie within the peer's `prunedRange`.
 */
export function archivedNamedBy(reader: KeyValueReader, range: EntryRange, prunedRange: PrunedRange): number[] {
  const { origin, firstSeq, endSeq } = range;
  const start = blockStart(firstSeq);
  if (endSeq < start + blockEntries || prunedRangeAt(reader, origin, start + blockEntries - 1) !== undefined) return [];
  const earlier = { from: seqKey(origin, Math.max(start, prunedRange.firstSeq)), to: seqKey(origin, firstSeq) };
  return [...reader.range('segments', earlier)].flatMap(([key, bytes]) =>
    isMissingBodies(bytes) ? seqOfKey(key) : [],
  );
}

/** The name of the object of the block that ends with this segment. */
export function blockNameOf({ origin, firstSeq, head }: Segment): string {
  return `${origin}/${blockStart(firstSeq)}-${toHex(head.root)}`;
}

/** Whether the segment gets an object of its own. Segments with more than one record are never that large. */
export function isLarge(segment: Segment): boolean {
  return segment.records.length === 1 && entryLength(segment, segment.firstSeq) > maxSharedRecordBytes;
}

/** Whether this is the object of one large message, even if this node has erased that message. */
export function isOfLargeMessage({ name, segments: [first] }: ArchivedObject): boolean {
  return first !== undefined && name === largeName(first);
}

function isIncomplete(reader: KeyValueReader, start: number, segments: readonly Segment[]): boolean {
  return segments.some(({ origin, firstSeq }, i) => {
    if (i > 0) return firstSeq !== segments[i - 1]?.head.size;
    // The last segment of the previous block may reach into this block.
    return firstSeq > start && unlessCorrupted(() => segmentAt(reader, origin, start))?.head.size !== firstSeq;
  });
}

function largeObject(segment: Segment, tree: NodeReader): ArchivedObject {
  return { name: largeName(segment), segments: [segment], isIncomplete: false, tree };
}

export function largeName({ origin, firstSeq, head }: Segment): string {
  return `${origin}/large/${firstSeq}-${toHex(head.root)}`;
}
