/**
 * How the segments of a log are stored in the archive. A *block* consists of the segments that start among 256 consecutive entries, from a
 * multiple of 256 on. Its object contains them as `segment-frames.ts` describes. A segment with one large message has an object of its
 * own, which limits the size of the others. An object is named after the log, its first entry, and the root that the origin has signed at
 * its end. So all nodes give one name to the same content, also when they do not have all bodies.
 */
import { toHex } from '@grapevine/shared/log/bytes.ts';
import { entryLength, maxSharedRecordBytes, type Segment } from '../../replication/wire/segment.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { seqKey, seqOfKey } from '../store/keys.ts';
import { decodeStoredSegment, segmentAt } from '../store/stored-log.ts';

export const blockEntries = 256;

/** One object of the archive, and its segments as this node has them. */
export interface ArchivedObject {
  readonly name: string;
  readonly segments: readonly Segment[];
}

export function blockStart(seq: number): number {
  return seq - (seq % blockEntries);
}

/**
 * The objects of the block that starts at `start`. Undefined if the log does not have the whole block yet. Leaves out segments in quarantine.
 * Throws `DataDamage`.
 */
export function objectsOf(reader: KeyValueReader, origin: string, start: number): ArchivedObject[] | undefined {
  const name = blockName(reader, origin, start);
  if (name === undefined) return undefined;
  const range = { from: seqKey(origin, start), to: seqKey(origin, start + blockEntries) };
  const segments = Array.from(reader.range('segments', range), ([key, bytes]) =>
    decodeStoredSegment(origin, seqOfKey(key), bytes),
  );
  const large = segments.filter(isLarge).map((segment) => ({ name: largeName(segment), segments: [segment] }));
  const shared = segments.filter((segment) => !isLarge(segment));
  return shared.length === 0 ? large : [{ name, segments: shared }, ...large];
}

/** The name of the object that has the bodies of a segment. Undefined or throws like `objectsOf`. */
export function objectNameOf(reader: KeyValueReader, segment: Segment): string | undefined {
  return isLarge(segment) ? largeName(segment) : blockName(reader, segment.origin, blockStart(segment.firstSeq));
}

/** The names of all objects that may have the body of an entry that was erased on this node. Returns or throws like `objectsOf`. */
export function namesOfErased(reader: KeyValueReader, origin: string, seq: number): string[] {
  const segment = segmentAt(reader, origin, seq);
  if (segment === undefined) return [];
  const name = blockName(reader, origin, blockStart(segment.firstSeq));
  // Its length is not known any more.
  const large = segment.records.length === 1 ? [largeName(segment)] : [];
  return name === undefined ? large : [name, ...large];
}

function blockName(reader: KeyValueReader, origin: string, start: number): string | undefined {
  // Segments have at most as many entries as a block, so the one with its last entry starts in it.
  const last = segmentAt(reader, origin, start + blockEntries - 1);
  return last && `${origin}/${start}-${toHex(last.head.root)}`;
}

/** Segments with more than one record are never that large. */
function isLarge(segment: Segment): boolean {
  return segment.records.length === 1 && entryLength(segment, segment.firstSeq) > maxSharedRecordBytes;
}

function largeName({ origin, firstSeq, head }: Segment): string {
  return `${origin}/large/${firstSeq}-${toHex(head.root)}`;
}
