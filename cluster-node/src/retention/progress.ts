/**
 * The progress of retention, in the table `retention`:
 *
 * ```
 * 0                              → rules 32 · startedMs u48   the rest belongs to the rules with this digest
 * 1 · maxAgeSeconds u32 · origin → seq u48                    all entries before this one were checked for this age
 * 2 · topic                      → hlc u64 · origin 16 · seq u48   bodies up to here were erased by size
 * 3 · origin · firstSeq u48      → untilMs u48                a postponed segment: check it again, but not before then
 * ```
 *
 * A cut stays after its messages are gone. Messages that arrive late and belong before the cut are erased too.
 * Otherwise the remaining messages of a topic would depend on the order of arrival. With pruning, `oldCuts` deletes the
 * cut once no such message can arrive.
 */
import { ByteReader, ByteWriter, equalBytes, fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import type { Batch } from '../store/batch.ts';
import { readStored, unlessCorrupted } from '../store/corruption.ts';
import { encodeNote } from '../store/erasure-notes/pruning-notes.ts';
import { sharedRules } from '../store/erasure-notes/shared-rules.ts';
import {
  markAllUnverified,
  unconfirmedEntries,
  unverifiedEntries,
} from '../store/erasure-notes/unconfirmed-entries.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { afterPrefix, everything, seqKey, seqOfKey, successor, topicKey, topicOfKey } from '../store/keys.ts';
import type { OrderPosition } from '../views/postings.ts';

const rulesKey = Uint8Array.of(0);
const cutPrefix = Uint8Array.of(2);
const postponedPrefix = Uint8Array.of(3);

/** Whether this node has last erased by other rules than the rules with this digest. */
export function hadOtherRules(reader: KeyValueReader, rules: Uint8Array): boolean {
  const stored = reader.get('retention', rulesKey);
  return stored !== undefined && !equalBytes(stored.subarray(0, rules.length), rules);
}

/**
 * Deletes all progress unless it belongs to the rules with this digest. The earlier rules may have erased messages that
 * the new rules keep, so the hash-only entries are then checked again.
 */
export function resumeProgress(batch: Batch, rules: Uint8Array, nowMs: number): void {
  const stored = batch.get('retention', rulesKey);
  if (stored !== undefined) {
    if (!hadOtherRules(batch, rules)) return;
    unconfirmedEntries.addAll(batch);
    if (toHex(stored.subarray(0, rules.length)) !== sharedRules(batch)) unverifiedEntries.addAll(batch);
  }
  for (const [key] of [...batch.range('retention', everything)]) batch.delete('retention', key);
  batch.put('retention', rulesKey, Uint8Array.of(...rules, ...encodeNote(nowMs)));
}

/** Like `resumeProgress`, but only after a change of rules. A node that has no rules any more needs this too. */
export function endOtherRules(batch: Batch, rules: Uint8Array, nowMs: number): void {
  if (hadOtherRules(batch, rules)) resumeProgress(batch, rules, nowMs);
}

/**
 * Returns how many entries of a log were checked for this maximum age. Returns 0 if the stored value is missing or
 * corrupted, so that the whole log is checked again.
 */
export function readAgeCursor(reader: KeyValueReader, maxAgeSeconds: number, origin: string): number {
  const value = reader.get('retention', ageKey(maxAgeSeconds, origin));
  return value === undefined ? 0 : decodeNumber(value);
}

export function writeAgeCursor(batch: Batch, maxAgeSeconds: number, origin: string, seq: number): void {
  batch.put('retention', ageKey(maxAgeSeconds, origin), encodeNote(seq));
}

/** Makes retention check the log of `origin` again from entry `seq` on, because those entries are replaced. */
export function rewindProgress(batch: Batch, origin: string, seq: number): void {
  // The replaced entries may have displaced messages of any log under a rule by size or key. The displaced messages
  // have to be fetched again, and no cut must erase them then.
  markAllUnverified(batch);
  batch.deleteRange('retention', { from: cutPrefix, to: afterPrefix(cutPrefix) });
  const ofOrigin = fromHex(origin);
  for (const [key, value] of [...batch.range('retention', everything)]) {
    if (key[0] !== 1 || !equalBytes(key.subarray(-originLength), ofOrigin)) continue;
    if (decodeNumber(value) > seq) batch.put('retention', key.slice(), encodeNote(seq));
  }
}

/** A segment that the cursors have passed, but that may still have expired messages. */
export interface Postponed {
  readonly origin: string;
  readonly firstSeq: number;
  /** Wall clock in milliseconds. */
  readonly untilMs: number;
}

/** Does nothing on a node that has never had retention, because nothing would remove the note there. */
export function postpone(batch: Batch, segment: Postponed): void {
  if (batch.get('retention', rulesKey) === undefined) return;
  batch.put('retention', postponedKey(segment), encodeNote(segment.untilMs));
}

export function forgetPostponed(batch: Batch, segment: Postponed): void {
  batch.delete('retention', postponedKey(segment));
}

/** The postponed segments after `after`, by origin and position. */
export function* postponedAfter(reader: KeyValueReader, after: Postponed | undefined): Generator<Postponed> {
  const from = after === undefined ? postponedPrefix : successor(postponedKey(after));
  for (const [key, value] of reader.range('retention', { from, to: afterPrefix(postponedPrefix) })) {
    yield { origin: toHex(key.subarray(1, 1 + originLength)), firstSeq: seqOfKey(key), untilMs: decodeNumber(value) };
  }
}

export function readCut(reader: KeyValueReader, topic: string): OrderPosition | undefined {
  const value = reader.get('retention', cutKey(topic));
  if (value === undefined) return undefined;
  return readStored(`Retention of topic ${topic}`, () => {
    const fields = new ByteReader(value);
    return { hlc: fields.u64(), origin: toHex(fields.bytes(originLength)), seq: fields.u48() };
  });
}

export function writeCut(batch: Batch, topic: string, { hlc, origin, seq }: OrderPosition): void {
  const writer = new ByteWriter(30, 30);
  writer.u64(hlc);
  writer.hex(origin);
  writer.u48(seq);
  batch.put('retention', cutKey(topic), writer.finish());
}

export function forgetCut(batch: Batch, topic: string): void {
  batch.delete('retention', cutKey(topic));
}

/** The topics that have a cut, in the order of their names. */
export function* topicsWithCuts(reader: KeyValueReader, after: string | undefined): Generator<string> {
  const from = after === undefined ? cutPrefix : successor(cutKey(after));
  for (const [key] of reader.range('retention', { from, to: afterPrefix(cutPrefix) })) {
    yield topicOfKey(key.subarray(cutPrefix.length));
  }
}

function ageKey(maxAgeSeconds: number, origin: string): Uint8Array {
  const writer = new ByteWriter(5 + originLength, 5 + originLength);
  writer.u8(1);
  writer.u32(maxAgeSeconds);
  writer.hex(origin);
  return writer.finish();
}

function cutKey(topic: string): Uint8Array {
  return Uint8Array.of(...cutPrefix, ...topicKey(topic));
}

function postponedKey({ origin, firstSeq }: Postponed): Uint8Array {
  return Buffer.concat([postponedPrefix, seqKey(origin, firstSeq)]);
}

function decodeNumber(value: Uint8Array): number {
  return unlessCorrupted(() => readStored('Progress of retention', () => new ByteReader(value).u48())) ?? 0;
}
