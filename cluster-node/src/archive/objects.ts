/** Reads and changes the objects of the archive, each of which contains segments of one log. */
import { ByteReader, equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { DecodeError } from '@grapevine/shared/encoding/decode-error.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import type { NodeReader } from '@grapevine/shared/merkle/tree-reader.ts';
import { decodeSegment, encodeSegment, type Segment, type SegmentRecord } from '../log/segment.ts';
import { encodeFrames } from '../network/wire/segment-frames.ts';
import type { ArchivedObject } from '../store/archive-blocks.ts';
import { asErased, withRecords } from '../store/archived-segment.ts';
import type { Archive, StoredObject } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';
import { confirmRead } from './confirm-read.ts';

/** The segments of an object by their first entries. They are not verified. */
export type Segments = ReadonlyMap<number, Segment>;

export interface DecodedObject {
  /** The object's segments. If the object is corrupted, only the segments before the corruption. */
  readonly segments: Segments;
  readonly isCorrupted: boolean;
}

/** What has to be true for an object. */
export interface Goal {
  /** Whether the object must have all bodies that this node has. */
  readonly stores: boolean;
  /**
   * The erased entries whose bodies must leave the object. The bodies of all other entries stay, because another member
   * may need them.
   */
  readonly erases: ReadonlySet<number>;
}

export interface UpdatedObject {
  /** The object as it was read last, before any write. */
  readonly stored: Segments;
  /** Bytes that were written. */
  readonly written: number;
  /** Segments with bodies that neither this node nor the object has. */
  readonly lacking: readonly Segment[];
  /** Whether the object is missing such bodies, or is still corrupted. The goal may not be reached then. */
  readonly isBroken: boolean;
}

/**
 * The most writes of one update. A write fails if another node was faster, but all nodes work towards the same content.
 */
const maxWrites = 8;

/** A missing object has no segments, and is not corrupted. */
export function decodeObject(found: Pick<StoredObject, 'bytes'> | undefined): DecodedObject {
  const segments = new Map<number, Segment>();
  const reader = new ByteReader(found?.bytes ?? new Uint8Array(0));
  try {
    while (reader.remaining > 0) {
      const segment = decodeSegment(reader.bytes(reader.u32()));
      segments.set(segment.firstSeq, segment);
    }
    return { segments, isCorrupted: false };
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    return { segments, isCorrupted: true };
  }
}

/** The entry at `seq` in an object, if its bytes have this leaf hash. */
export function recordIn(
  segments: Segments,
  { firstSeq }: Segment,
  seq: number,
  leafHash: Uint8Array,
  hash: TreeHash,
): Extract<SegmentRecord, { kind: 'entry' }> | undefined {
  const record = segments.get(firstSeq)?.records[seq - firstSeq];
  return record?.kind === 'entry' && equalBytes(hash.leaf(record.bytes), leafHash) ? record : undefined;
}

/** Returns the segment with each archived body restored that `copies` has with the correct hash. */
export function withBodies(local: Segment, copies: Segments, hash: TreeHash): Segment {
  return completed(local, copies, hash, ({ kind }) => kind === 'archived');
}

/** Like `withBodies`, but also with the bodies of erased entries, except for the entries in `erases`. */
export function withStayingBodies(local: Segment, copies: Segments, hash: TreeHash, erases: Goal['erases']): Segment {
  return completed(local, copies, hash, ({ kind }, seq) => kind === 'archived' || !erases.has(seq));
}

/** The entries of some segments that this node has erased, ascending. */
export function erasedIn(segments: readonly Segment[]): number[] {
  return segments.flatMap(({ firstSeq, records }) =>
    records.flatMap(({ kind }, i) => (kind === 'erased' ? firstSeq + i : [])),
  );
}

function completed(
  local: Segment,
  copies: Segments,
  hash: TreeHash,
  isWanted: (record: SegmentRecord, seq: number) => boolean,
): Segment {
  const records = local.records.map((record, i) => {
    const seq = local.firstSeq + i;
    if (record.kind === 'entry' || !isWanted(record, seq)) return record;
    return recordIn(copies, local, seq, record.leafHash, hash) ?? record;
  });
  const isSame = records.every((record, i) => record === local.records[i]);
  return isSame ? local : withRecords(local, records);
}

export function hasKind({ records }: Segment, kind: SegmentRecord['kind']): boolean {
  return records.some((record) => record.kind === kind);
}

/**
 * Changes an object so that it reaches `goal`, and deletes it if no body is left. Bodies that only the archive has stay
 * there. A corrupted object is replaced only if no body is lost by that. To erase permanently, call `Archive.purge`
 * first, so that no earlier write can bring the bodies back.
 */
export async function updateObject(
  archive: Archive,
  object: ArchivedObject,
  goal: Goal,
  hash: TreeHash,
): Promise<UpdatedObject> {
  const { name } = object;
  let found = await archive.get(name);
  for (let writes = 1; ; writes++) {
    let planned = plan(object, decodeObject(found), goal, hash);
    if (planned.reliesOnRead && found !== undefined) {
      found = await confirmRead(name, found, () => archive.get(name));
      planned = plan(object, decodeObject(found), goal, hash);
    }
    const { next, reliesOnRead: _, ...state } = planned;
    if (next === undefined) return { ...state, written: 0 };
    try {
      return { ...state, written: await write(archive, name, next, found) };
    } catch (failure) {
      await archive.purge(name);
      // The write may have succeeded, or another node may have changed the object at the same time.
      const before = found?.version;
      found = await archive.get(name);
      if (writes === maxWrites || (writes > 1 && found?.version === before)) throw failure;
    }
  }
}

/** Reads an object back after a write. Throws `ARCHIVE_UNAVAILABLE` unless it has all bodies that this node has. */
export async function readBack(archive: Archive, { name, segments }: ArchivedObject): Promise<Segments> {
  const stored = decodeObject(await archive.get(name)).segments;
  if (hasAll(stored, segments)) return stored;
  throw archiveFailure(`it returns other bytes for ${name} than this node has stored`);
}

interface Plan extends Omit<UpdatedObject, 'written'> {
  /** The new content; undefined if the object stays as it is. */
  readonly next: readonly Omit<Segment, 'bytes'>[] | undefined;
  /** Whether `next` depends on a part of the archive's response that no hash of this node verifies. */
  readonly reliesOnRead?: boolean;
}

function plan(object: ArchivedObject, decoded: DecodedObject, goal: Goal, hash: TreeHash): Plan {
  const { segments: stored } = decoded;
  const own = object.segments.map((local) => withSoundBodies(local, stored, object.tree, hash));
  const known = own.map((local) => withStayingBodies(local, stored, hash, goal.erases));
  const lacking = known.filter((segment) => hasKind(segment, 'archived'));
  const isMissing = (record: SegmentRecord, seq: number): boolean =>
    record.kind === 'archived' || (record.kind === 'erased' && !goal.erases.has(seq));
  const isCorrupted = decoded.isCorrupted || known.some((segment) => hasBodyOf(stored, segment, isMissing));
  const mayLoseBodies =
    lacking.length > 0 || object.isIncomplete || erasedIn(known).some((seq) => !goal.erases.has(seq));
  // The corrupted bytes may be all that is left of a body, or the corruption may be in this response only.
  if (isCorrupted && mayLoseBodies) return { stored, lacking, isBroken: true, next: undefined };
  const state = { stored, lacking, isBroken: lacking.length > 0 };
  const byStart = new Map(known.map((segment) => [segment.firstSeq, segment]));
  if (isCorrupted || (goal.stores && !hasAll(stored, own))) {
    const inQuarantine = object.isIncomplete
      ? [...stored.values()].filter(({ firstSeq }) => !byStart.has(firstSeq))
      : [];
    const next = [...known.map(withoutMissingBodies), ...inQuarantine].sort((a, b) => a.firstSeq - b.firstSeq);
    return { ...state, next, reliesOnRead: mayLoseBodies };
  }
  if (!known.some((local) => hasBodyOf(stored, local, ({ kind }) => kind === 'erased')))
    return { ...state, next: undefined };
  // Adds no bodies: another node may have erased a body whose erasure has not reached this node yet.
  const next = Array.from(stored.values(), (copy) => withoutErased(copy, byStart.get(copy.firstSeq)));
  const isKnown = !object.isIncomplete && lacking.length === 0 && isSame(encodeObject(next), encodeObject(known));
  return { ...state, next, reliesOnRead: !isKnown };
}

/** Returns the segment with each locally corrupted body replaced by the archive's copy. */
function withSoundBodies(local: Segment, stored: Segments, tree: NodeReader, hash: TreeHash): Segment {
  const copy = stored.get(local.firstSeq);
  if (copy === undefined || isSame(local.bytes, copy.bytes)) return local;
  const records = local.records.map((record, i) => {
    const other = copy.records[i];
    if (record.kind !== 'entry' || other?.kind !== 'entry' || isSame(record.bytes, other.bytes)) return record;
    const seq = local.firstSeq + i;
    return recordIn(stored, local, seq, tree.node(0, seq), hash) ?? record;
  });
  if (records.every((record, i) => record === local.records[i])) return local;
  return withRecords(local, records);
}

function encodeObject(segments: readonly Omit<Segment, 'bytes'>[]): Uint8Array {
  return encodeFrames(segments.map(encodeSegment));
}

/** Returns the number of bytes that the archive has confirmed. */
async function write(
  archive: Archive,
  name: string,
  segments: readonly Omit<Segment, 'bytes'>[],
  found: StoredObject | undefined,
): Promise<number> {
  if (found !== undefined && segments.every(({ records }) => records.every(({ kind }) => kind !== 'entry'))) {
    await archive.delete(name, found);
    return 0;
  }
  const bytes = encodeObject(segments);
  await archive.put(name, bytes, found);
  return bytes.length;
}

/** Whether an object has all bodies that these segments have on this node. */
function hasAll(stored: Segments, segments: readonly Segment[]): boolean {
  return segments.every((local) => {
    const copy = stored.get(local.firstSeq);
    if (copy !== undefined && isSame(local.bytes, copy.bytes)) return true;
    return local.records.every((record, i) => {
      const other = copy?.records[i];
      return record.kind !== 'entry' || (other?.kind === 'entry' && isSame(record.bytes, other.bytes));
    });
  });
}

/** Like `equalBytes`, but much faster for long arrays. */
function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return Buffer.compare(a, b) === 0;
}

/** Whether an object has a body, correct or not, for any record of `local` that `isSuch` selects. */
function hasBodyOf(stored: Segments, local: Segment, isSuch: (record: SegmentRecord, seq: number) => boolean): boolean {
  const copy = stored.get(local.firstSeq);
  return local.records.some((record, i) => isSuch(record, local.firstSeq + i) && copy?.records[i]?.kind === 'entry');
}

function withoutMissingBodies(segment: Segment): Omit<Segment, 'bytes'> {
  return { ...segment, records: segment.records.map(asErased) };
}

function withoutErased(copy: Segment, local: Segment | undefined): Omit<Segment, 'bytes'> {
  const records = copy.records.map((record, i) => {
    const own = local?.records[i];
    return own?.kind === 'erased' ? own : record;
  });
  return { ...copy, records };
}
