/**
 * Notes about erased messages whose bodies may still be in the archive. The notes stay in `meta` until the archive has
 * been cleaned:
 *
 * ```
 * "archive used"                                 marks the data of nodes that have an archive; others need no notes
 * "archive without " · origin 16 · seq u48    →  an urgent erasure: see `urgentKinds`
 * "archive expired " · origin 16 · start u48  →  looks u8 · isQuiet u8: a block in which messages were erased
 * "archive pruned " · origin 16 · seq u48     →  JSON: objects that the segment at `seq` named before it was pruned
 * ```
 */
import { equalBytes, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { jsonOrUndefined } from '@grapevine/shared/node-calls/json-call.ts';
import { z } from 'zod';
import type { LogPosition } from '../../log/log-position.ts';
import { isPrunedRange, type Segment } from '../../log/segment.ts';
import {
  type ArchivedObject,
  blockEntries,
  blockNameOf,
  blockStart,
  isLarge,
  isOfLargeMessage,
  largeName,
} from '../archive-blocks.ts';
import type { Batch } from '../batch.ts';
import { unlessCorrupted } from '../corruption.ts';
import type { KeyValueReader } from '../key-value.ts';
import { afterPrefix, keysUnder, metaKey, seqKey, seqOfKey, successor } from '../keys.ts';
import { segmentAt } from '../stored-log.ts';

const mark = metaKey('archive used');
const urgentPrefix = metaKey('archive without ');
const expiryPrefix = metaKey('archive expired ');
const prunedPrefix = metaKey('archive pruned ');
/**
 * The range of all keys in `meta` that begin with "archive ", including the mark "archive used" and the notes above.
 */
export const archiveNotes = keysUnder(metaKey('archive '));

/** The values of urgent notes. `large`: the message may have an object of its own. */
const urgentKinds = { large: new Uint8Array(0), requested: Uint8Array.of(0), both: Uint8Array.of(1) };

export interface UrgentNote extends LogPosition {
  /**
   * Whether the message may have an object of its own. Once the message is erased, its length is not known any more.
   */
  readonly mayBeLarge: boolean;
  /** Whether the message's erasure was requested. Otherwise the message may only have expired. */
  readonly isRequested: boolean;
}

/** `seq` is the start of the block. */
export interface ExpiryNote extends LogPosition {
  /** How often `markLookedAt` was called for the block. */
  readonly looks: number;
  /** Whether no message of the block was erased since the last such call. */
  readonly isQuiet: boolean;
}

const prunedSchema = z.object({
  version: z.literal(1),
  names: z.array(z.string()),
  firstSeq: z.int(),
  endSeq: z.int(),
});

/** Objects that have only entries from `firstSeq` up to, not including, `endSeq`. */
export type PrunedNote = LogPosition & Omit<z.infer<typeof prunedSchema>, 'version'>;

/** Makes the node record from now on which messages it erases. */
export function useArchive(batch: Batch): void {
  if (!usesArchive(batch)) batch.put('meta', mark, new Uint8Array(0));
}

/** Records that a message is being erased from `segment`, for whatever reason. */
export function noteArchived(batch: Batch, segment: Segment): void {
  if (usesArchive(batch)) noteErased(batch, { origin: segment.origin, seq: segment.firstSeq }, isLarge(segment));
}

/** Records that an object still has bodies which this node has erased, so that a later pass returns to the object. */
export function noteStayingBodies(batch: Batch, object: ArchivedObject): void {
  const [first] = object.segments;
  if (first !== undefined) noteErased(batch, { origin: first.origin, seq: first.firstSeq }, isOfLargeMessage(object));
}

/** Records that the erasure of a message was requested, even if the message has expired before. */
export function noteUrgent(batch: Batch, position: LogPosition): void {
  if (!usesArchive(batch)) return;
  const kind = urgentAt(batch, position)?.mayBeLarge ? 'both' : 'requested';
  batch.put('meta', keyOf(urgentPrefix, position), urgentKinds[kind]);
}

/**
 * Records the names of the objects that are named after an erased segment, which is about to be pruned although the
 * archive may not be clean yet. The log cannot tell these names afterwards.
 */
export function notePruned(batch: Batch, segment: Segment): void {
  if (isPrunedRange(segment) || !usesArchive(batch)) return;
  const position = { origin: segment.origin, seq: segment.firstSeq };
  const start = blockStart(position.seq);
  const endSeq = segment.head.size;
  const names = urgentAt(batch, position)?.mayBeLarge === true ? [largeName(segment)] : [];
  let firstSeq = position.seq;
  if (endSeq >= start + blockEntries) {
    names.push(blockNameOf(segment));
    // The last segment of the previous block may reach into this block.
    const first = unlessCorrupted(() => segmentAt(batch, position.origin, start));
    firstSeq = first !== undefined && first.firstSeq < start ? first.head.size : start;
  }
  if (names.length === 0) return;
  batch.put(
    'meta',
    keyOf(prunedPrefix, position),
    Buffer.from(JSON.stringify({ version: 1, names, firstSeq, endSeq })),
  );
}

/** A corrupted note has no names. */
export function* prunedNotes(reader: KeyValueReader, after: LogPosition | undefined): Generator<PrunedNote> {
  for (const [position, value] of notes(reader, prunedPrefix, after)) {
    const { data } = prunedSchema.safeParse(jsonOrUndefined(Buffer.from(value).toString()));
    yield { ...position, ...(data ?? { names: [], firstSeq: position.seq, endSeq: position.seq }) };
  }
}

export function forgetPruned(batch: Batch, note: LogPosition): void {
  batch.delete('meta', keyOf(prunedPrefix, note));
}

/** Whether the archive may still have a message whose erasure was requested. */
export function isRequested(reader: KeyValueReader, position: LogPosition): boolean {
  return urgentAt(reader, position)?.isRequested === true;
}

/** Whether an erased entry of `segment` has only expired, and its block waits for the next cleaning of the archive. */
export function waitsForExpiryPass(reader: KeyValueReader, { origin, firstSeq }: Segment, seq: number): boolean {
  const has = (key: Uint8Array): boolean => reader.get('meta', key) !== undefined;
  return has(keyOf(expiryPrefix, { origin, seq: blockStart(firstSeq) })) && !has(keyOf(urgentPrefix, { origin, seq }));
}

/** Whether a large message has only expired, and its own object has yet to be removed. */
export function waitsForRemoval(reader: KeyValueReader, { origin }: Segment, seq: number): boolean {
  return urgentAt(reader, { origin, seq })?.isRequested === false;
}

export function* urgentNotes(reader: KeyValueReader, after: LogPosition | undefined): Generator<UrgentNote> {
  for (const [position, value] of notes(reader, urgentPrefix, after)) yield decodeUrgent(position, value);
}

export function* expiryNotes(reader: KeyValueReader, after: LogPosition | undefined): Generator<ExpiryNote> {
  for (const [position, [looks = 0, isQuiet]] of notes(reader, expiryPrefix, after)) {
    yield { ...position, looks, isQuiet: isQuiet === 1 };
  }
}

export function markLookedAt(batch: Batch, blocks: readonly ExpiryNote[]): void {
  for (const block of blocks) {
    batch.put('meta', keyOf(expiryPrefix, block), Uint8Array.of(Math.min(block.looks + 1, 0xff), 1));
  }
}

/**
 * Deletes the urgent notes in `done`. A note stays if it has changed since it was read. For example, its message has
 * turned out to be large, and the message's own object has not been removed then.
 */
export function forgetUrgent(batch: Batch, done: readonly UrgentNote[]): void {
  for (const note of done) {
    const now = urgentAt(batch, note);
    if (now?.mayBeLarge === note.mayBeLarge && now.isRequested === note.isRequested) {
      batch.delete('meta', keyOf(urgentPrefix, note));
    }
  }
}

/** Deletes the notes of the blocks in `done`, except where another message was erased since `markLookedAt`. */
export function forgetExpiry(batch: Batch, done: readonly LogPosition[]): void {
  for (const block of done) {
    const key = keyOf(expiryPrefix, block);
    if (batch.get('meta', key)?.[1] === 1) batch.delete('meta', key);
    else batch.put('meta', key, Uint8Array.of(0, 0));
  }
}

/** Whether the archive may still have erased messages of the block that starts at `seq`. */
export function hasNotes(reader: KeyValueReader, { origin, seq }: LogPosition): boolean {
  // The last segment of a block can reach far into the next block.
  const to = keyOf(urgentPrefix, { origin, seq: seq + 2 * blockEntries });
  const [urgent] = reader.range('meta', { from: keyOf(urgentPrefix, { origin, seq }), to });
  return urgent !== undefined || reader.get('meta', keyOf(expiryPrefix, { origin, seq })) !== undefined;
}

/** Deletes the notes about the entries of the block that starts at `seq`. */
export function forgetNotes(batch: Batch, { origin, seq }: LogPosition): void {
  const to = keyOf(urgentPrefix, { origin, seq: seq + blockEntries });
  batch.deleteRange('meta', { from: keyOf(urgentPrefix, { origin, seq }), to });
  batch.delete('meta', keyOf(expiryPrefix, { origin, seq }));
}

export function usesArchive(batch: Batch): boolean {
  return batch.get('meta', mark) !== undefined;
}

function noteErased(batch: Batch, position: LogPosition, hasOwnObject: boolean): void {
  // A large message shares its object with no other message, so waiting would save no request.
  if (hasOwnObject) {
    batch.put('meta', keyOf(urgentPrefix, position), urgentKinds[isRequested(batch, position) ? 'both' : 'large']);
    return;
  }
  const key = keyOf(expiryPrefix, { ...position, seq: blockStart(position.seq) });
  const [looks = 0, isQuiet] = batch.get('meta', key) ?? [];
  if (isQuiet !== 0) batch.put('meta', key, Uint8Array.of(looks, 0));
}

function urgentAt(reader: KeyValueReader, position: LogPosition): UrgentNote | undefined {
  const value = reader.get('meta', keyOf(urgentPrefix, position));
  return value && decodeUrgent(position, value);
}

function decodeUrgent({ origin, seq }: LogPosition, value: Uint8Array): UrgentNote {
  return { origin, seq, mayBeLarge: !equalBytes(value, urgentKinds.requested), isRequested: value.length > 0 };
}

function* notes(
  reader: KeyValueReader,
  prefix: Uint8Array,
  after: LogPosition | undefined,
): Generator<[LogPosition, Uint8Array]> {
  const from = after === undefined ? prefix : successor(keyOf(prefix, after));
  for (const [key, value] of reader.range('meta', { from, to: afterPrefix(prefix) })) {
    const position = key.subarray(prefix.length);
    yield [{ origin: toHex(position.subarray(0, originLength)), seq: seqOfKey(position) }, value];
  }
}

function keyOf(prefix: Uint8Array, { origin, seq }: LogPosition): Uint8Array {
  return Buffer.concat([prefix, seqKey(origin, seq)]);
}
