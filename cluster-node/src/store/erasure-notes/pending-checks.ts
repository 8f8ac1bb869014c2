/**
 * Records which hash-only entries still need one kind of check. Each log has one range with such hash-only entries:
 *
 * ```
 * "pruning KIND listed"               the notes below are complete; without this mark, every hash-only entry needs the
 * check "pruning KIND new " · origin 16     →  firstSeq u48 · endSeq u48 "pruning KIND taken " · origin 16   →  the
 * same, for a range whose check has begun
 * ```
 */
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Segment } from '../../log/segment.ts';
import type { Batch } from '../batch.ts';
import { readHeads, sizeOf } from '../head-record.ts';
import type { KeyValueReader } from '../key-value.ts';
import { keysUnder } from '../keys.ts';
import { contains, type EntryRange } from '../quarantine.ts';
import { decodeNote, encodeNote, noteKey } from './pruning-notes.ts';

export class PendingChecks {
  readonly #mark: Uint8Array;
  readonly #new: Uint8Array;
  readonly #taken: Uint8Array;

  constructor(kind: 'holes' | 'doubts') {
    this.#mark = noteKey(`${kind} listed`);
    this.#new = noteKey(`${kind} new `);
    this.#taken = noteKey(`${kind} taken `);
  }

  /** Records that the hash-only entries of a segment need the check. */
  add(batch: Batch, { origin, firstSeq, head }: Segment): void {
    widen(batch, this.#new, { origin, firstSeq, endSeq: head.size });
  }

  /** Records that all hash-only entries need the check. */
  addAll(batch: Batch): void {
    if (this.isListed(batch)) batch.delete('meta', this.#mark);
  }

  /** The range of a log whose hash-only entries need the check; undefined if there is none. */
  rangeIn(reader: KeyValueReader, origin: string): EntryRange | undefined {
    if (!this.isListed(reader)) return { origin, firstSeq: 0, endSeq: sizeOf(reader, origin) };
    const fresh = read(reader, this.#new, origin);
    const taken = read(reader, this.#taken, origin);
    return fresh === undefined ? taken : spanning(fresh, taken);
  }

  /** Whether a hash-only entry at entry `seq` would need the check. */
  has(reader: KeyValueReader, origin: string, seq: number): boolean {
    const range = this.rangeIn(reader, origin);
    return range !== undefined && contains(range, seq);
  }

  /** Whether no hash-only entry needs the check. */
  isEmpty(reader: KeyValueReader): boolean {
    return this.isListed(reader) && !this.hasRanges(reader);
  }

  /** Whether hash-only entries have been added since the last `take`. */
  hasNew(reader: KeyValueReader): boolean {
    return !this.isListed(reader) || all(reader, this.#new).length > 0;
  }

  /** Whether some range is recorded, whether or not its check has begun. */
  hasRanges(reader: KeyValueReader): boolean {
    return all(reader, this.#new).length > 0 || this.taken(reader).length > 0;
  }

  /** Whether only the recorded ranges need the check. False before the first `take`, and after `addAll`. */
  isListed(reader: KeyValueReader): boolean {
    return reader.get('meta', this.#mark) !== undefined;
  }

  /** Begins the check of new hash-only entries. Entries that are added from now on need another check. */
  take(batch: Batch): void {
    const logs = this.isListed(batch) ? [] : readHeads(batch).map(({ head }) => head);
    const whole = logs.map(({ origin, size }) => ({ origin, firstSeq: 0, endSeq: size }));
    for (const range of [...all(batch, this.#new), ...whole]) widen(batch, this.#taken, range);
    batch.deleteRange('meta', keysUnder(this.#new));
    batch.put('meta', this.#mark, new Uint8Array(0));
  }

  /** The ranges whose check has begun. */
  taken(reader: KeyValueReader): EntryRange[] {
    return all(reader, this.#taken);
  }

  /** Ends the check of a log, except for the range `rest`. */
  endCheck(batch: Batch, origin: string, rest: EntryRange | undefined): void {
    batch.delete('meta', keyOf(this.#taken, origin));
    if (rest !== undefined) widen(batch, this.#taken, rest);
  }
}

/** The shortest range that contains both ranges. */
export function spanning(one: EntryRange, other: EntryRange = one): EntryRange {
  const firstSeq = Math.min(one.firstSeq, other.firstSeq);
  const endSeq = Math.max(one.endSeq, other.endSeq);
  return { origin: one.origin, firstSeq, endSeq };
}

function widen(batch: Batch, prefix: Uint8Array, range: EntryRange): void {
  const { origin, firstSeq, endSeq } = spanning(range, read(batch, prefix, range.origin));
  batch.put('meta', keyOf(prefix, origin), Buffer.concat([encodeNote(firstSeq), encodeNote(endSeq)]));
}

function read(reader: KeyValueReader, prefix: Uint8Array, origin: string): EntryRange | undefined {
  const value = reader.get('meta', keyOf(prefix, origin));
  return value && decode(origin, value);
}

function all(reader: KeyValueReader, prefix: Uint8Array): EntryRange[] {
  const notes = reader.range('meta', keysUnder(prefix));
  return Array.from(notes, ([key, value]) => decode(toHex(key.subarray(prefix.length)), value));
}

function decode(origin: string, value: Uint8Array): EntryRange {
  const half = value.length / 2;
  return { origin, firstSeq: decodeNote(value.subarray(0, half)), endSeq: decodeNote(value.subarray(half)) };
}

function keyOf(prefix: Uint8Array, origin: string): Uint8Array {
  return Buffer.concat([prefix, fromHex(origin)]);
}
