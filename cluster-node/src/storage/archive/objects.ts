/** Reads and changes the objects of the archive, each of which contains segments of one log. */
import { equalBytes } from '@grapevine/shared/log/bytes.ts';
import { DecodeError } from '@grapevine/shared/log/decode-error.ts';
import type { TreeHash } from '@grapevine/shared/merkle/tree-hash.ts';
import { decodeSegment, encodeSegment, type Segment, type SegmentRecord } from '../../replication/wire/segment.ts';
import { decodeFrames, encodeFrames } from '../../replication/wire/segment-frames.ts';
import type { Archive, StoredObject } from './archive.ts';
import { archiveFailure } from './archive-failure.ts';
import type { ArchivedObject } from './blocks.ts';

/** The segments of an object by their first entries. They are not verified. */
export type Segments = ReadonlyMap<number, Segment>;

/** Decodes an object. Throws `ARCHIVE_UNAVAILABLE` if its bytes are not segments. */
export function decodeObject(name: string, { bytes }: Pick<StoredObject, 'bytes'>): Segments {
  try {
    const segments = decodeFrames(bytes).map(decodeSegment);
    return new Map(segments.map((segment) => [segment.firstSeq, segment]));
  } catch (error) {
    if (!(error instanceof DecodeError)) throw error;
    throw archiveFailure(`its object ${name} is damaged (${error.message})`, error);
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

/**
 * Makes sure that the archive has all bodies of an object that this node has. Bodies that only the archive has stay there. Resolves to the number
 * of bytes that were written, once the archive has confirmed them.
 */
export async function storeObject(archive: Archive, object: ArchivedObject, hash: TreeHash): Promise<number> {
  const { name, segments } = object;
  const found = await archive.get(name);
  const present = readable(name, found);
  if (hasAll(present, segments)) return 0;
  const bytes = encodeFrames(segments.map((local) => merge(local, present, hash)));
  try {
    await archive.put(name, bytes, found);
    return bytes.length;
  } catch (failure) {
    await archive.purge(name);
    // The write may have succeeded, or another node may have stored the object at the same time.
    if (hasAll(readable(name, await archive.get(name)), segments)) return 0;
    throw failure;
  }
}

/** Reads an object that has all bodies that this node has. Stores what the archive lacks first; `written` is its length. */
export async function readStoredObject(
  archive: Archive,
  object: ArchivedObject,
  hash: TreeHash,
): Promise<{ readonly stored: Segments; readonly written: number }> {
  const { name, segments } = object;
  const stored = readable(name, await archive.get(name));
  if (hasAll(stored, segments)) return { stored, written: 0 };
  const written = await storeObject(archive, object, hash);
  const again = readable(name, await archive.get(name));
  if (hasAll(again, segments)) return { stored: again, written };
  throw archiveFailure(`it returns other bytes for ${name} than this node has stored`);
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

/** Removes the bodies of entries from an object, and the object if no others are left. When this resolves, no orphan of it has them either. */
export async function eraseFromObject(
  archive: Archive,
  name: string,
  seqs: ReadonlySet<number>,
  leafOf: (seq: number) => Uint8Array,
): Promise<void> {
  // First, so that no earlier write can bring the bodies back after the read.
  await archive.purge(name);
  const found = await archive.get(name);
  if (found === undefined) return;
  const present = [...decodeObject(name, found).values()];
  const isErased = ({ firstSeq }: Segment, i: number, record: SegmentRecord) =>
    record.kind === 'entry' && seqs.has(firstSeq + i);
  if (!present.some((segment) => segment.records.some((record, i) => isErased(segment, i, record)))) return;
  const left = present.map((segment) => ({
    ...segment,
    records: segment.records.map(
      (record, i): SegmentRecord =>
        isErased(segment, i, record) ? { kind: 'erased', leafHash: leafOf(segment.firstSeq + i) } : record,
    ),
  }));
  if (left.every(({ records }) => records.every(({ kind }) => kind !== 'entry'))) await archive.delete(name, found);
  else await archive.put(name, encodeFrames(left.map(encodeSegment)), found);
}

/** A missing or damaged object counts as empty, so that it is replaced. */
export function readable(name: string, found: Pick<StoredObject, 'bytes'> | undefined): Segments {
  try {
    return found === undefined ? new Map() : decodeObject(name, found);
  } catch {
    return new Map();
  }
}

function merge(local: Segment, present: Segments, hash: TreeHash): Uint8Array {
  if (local.records.every(({ kind }) => kind === 'entry')) return local.bytes;
  const records = local.records.map((record, i): SegmentRecord => {
    if (record.kind === 'entry') return record;
    const { leafHash } = record;
    return recordIn(present, local, local.firstSeq + i, leafHash, hash) ?? { kind: 'erased', leafHash };
  });
  return encodeSegment({ ...local, records });
}
