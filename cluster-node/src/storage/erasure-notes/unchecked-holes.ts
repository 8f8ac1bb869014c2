/**
 * A *hole* is an entry of which this node has only the hash. It is *unchecked* if it may come from a mistake, until the
 * other members have confirmed that they do not keep the message either. Each log has one stretch with such holes:
 *
 * ```
 * "pruning holes listed"            the notes below are complete; without this mark, every hole is unchecked
 * "pruning holes new " · origin 16    →  firstSeq u48 · endSeq u48
 * "pruning holes taken " · origin 16  →  the same, for a stretch whose check has begun
 * ```
 */
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Segment } from '../../replication/wire/segment.ts';
import type { Batch } from '../store/batch.ts';
import { readHeads, sizeOf } from '../store/head-record.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { contains, type Stretch } from '../store/quarantine.ts';
import { decodeNote, encodeNote, noteKey, notesUnder } from './pruning-notes.ts';

const mark = noteKey('holes listed');
const newPrefix = noteKey('holes new ');
const takenPrefix = noteKey('holes taken ');

/** Notes a segment whose holes may come from a mistake, for example of the node that it was copied from. */
export function noteHoles(batch: Batch, { origin, firstSeq, head }: Segment): void {
  widen(batch, newPrefix, { origin, firstSeq, endSeq: head.size });
}

/** Notes that this node may have erased any message by mistake. */
export function uncheckAllHoles(batch: Batch): void {
  if (isListed(batch)) batch.delete('meta', mark);
}

/** The stretch of a log in which holes are unchecked; undefined if there is none. */
export function uncheckedIn(reader: KeyValueReader, origin: string): Stretch | undefined {
  if (!isListed(reader)) return { origin, firstSeq: 0, endSeq: sizeOf(reader, origin) };
  const [fresh, taken] = [read(reader, newPrefix, origin), read(reader, takenPrefix, origin)];
  return fresh === undefined ? taken : spanning(fresh, taken);
}

/** Whether a hole at entry `seq` would be unchecked. */
export function isUnchecked(reader: KeyValueReader, origin: string, seq: number): boolean {
  const stretch = uncheckedIn(reader, origin);
  return stretch !== undefined && contains(stretch, seq);
}

/** Whether holes have become unchecked since the last `takeHoles`. */
export function hasNewHoles(reader: KeyValueReader): boolean {
  return !isListed(reader) || all(reader, newPrefix).length > 0;
}

/** Whether some stretch is noted as unchecked, whether or not its check has begun. */
export function hasNotedHoles(reader: KeyValueReader): boolean {
  return all(reader, newPrefix).length > 0 || takenHoles(reader).length > 0;
}

/** Begins the check of new holes. Those that are noted from now on need another one. */
export function takeHoles(batch: Batch): void {
  const logs = isListed(batch) ? [] : readHeads(batch).map(({ head }) => head);
  const whole = logs.map(({ origin, size }) => ({ origin, firstSeq: 0, endSeq: size }));
  for (const stretch of [...all(batch, newPrefix), ...whole]) widen(batch, takenPrefix, stretch);
  batch.deleteRange('meta', notesUnder(newPrefix));
  batch.put('meta', mark, new Uint8Array(0));
}

/** The stretches whose check has begun. */
export function takenHoles(reader: KeyValueReader): Stretch[] {
  return all(reader, takenPrefix);
}

/** Ends the check of a log, except for the stretch `rest`. */
export function endCheck(batch: Batch, origin: string, rest: Stretch | undefined): void {
  batch.delete('meta', keyOf(takenPrefix, origin));
  if (rest !== undefined) widen(batch, takenPrefix, rest);
}

/** The shortest stretch that contains both. */
export function spanning(one: Stretch, other: Stretch = one): Stretch {
  const [firstSeq, endSeq] = [Math.min(one.firstSeq, other.firstSeq), Math.max(one.endSeq, other.endSeq)];
  return { origin: one.origin, firstSeq, endSeq };
}

/** Whether only the noted stretches are unchecked. False before the first check, and after `uncheckAllHoles`. */
export function isListed(reader: KeyValueReader): boolean {
  return reader.get('meta', mark) !== undefined;
}

function widen(batch: Batch, prefix: Uint8Array, stretch: Stretch): void {
  const { origin, firstSeq, endSeq } = spanning(stretch, read(batch, prefix, stretch.origin));
  batch.put('meta', keyOf(prefix, origin), Buffer.concat([encodeNote(firstSeq), encodeNote(endSeq)]));
}

function read(reader: KeyValueReader, prefix: Uint8Array, origin: string): Stretch | undefined {
  const value = reader.get('meta', keyOf(prefix, origin));
  return value && decode(origin, value);
}

function all(reader: KeyValueReader, prefix: Uint8Array): Stretch[] {
  const notes = reader.range('meta', notesUnder(prefix));
  return Array.from(notes, ([key, value]) => decode(toHex(key.subarray(prefix.length)), value));
}

function decode(origin: string, value: Uint8Array): Stretch {
  const half = value.length / 2;
  return { origin, firstSeq: decodeNote(value.subarray(0, half)), endSeq: decodeNote(value.subarray(half)) };
}

function keyOf(prefix: Uint8Array, origin: string): Uint8Array {
  return Buffer.concat([prefix, fromHex(origin)]);
}
