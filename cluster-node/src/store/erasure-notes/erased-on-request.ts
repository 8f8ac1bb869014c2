/**
 * Marks the entries that this node has erased on request, until they are pruned. The record of an erasure can be erased
 * before that, and the hash-only entry must never be mistaken for an entry that was erased by accident.
 *
 * ```
 * "pruning requested " · origin 16 · seq u48
 * ```
 */
import type { Batch } from '../batch.ts';
import type { KeyRange, KeyValueReader } from '../key-value.ts';
import { seqKey, seqOfKey } from '../keys.ts';
import type { EntryRange } from '../quarantine.ts';
import { noteKey } from './pruning-notes.ts';

const prefix = noteKey('requested ');

export function markRequested(batch: Batch, origin: string, seq: number): void {
  batch.put('meta', keyOf(origin, seq), new Uint8Array(0));
}

export function wasRequested(reader: KeyValueReader, origin: string, seq: number): boolean {
  return reader.get('meta', keyOf(origin, seq)) !== undefined;
}

/** The marked entries of a range, ascending. */
export function requestedIn(reader: KeyValueReader, range: EntryRange): number[] {
  return Array.from(reader.range('meta', rangeOf(range)), ([key]) => seqOfKey(key.subarray(prefix.length)));
}

/** Call it for a range that is pruned, or cut from its log. */
export function forgetRequested(batch: Batch, range: EntryRange): void {
  batch.deleteRange('meta', rangeOf(range));
}

function rangeOf({ origin, firstSeq, endSeq }: EntryRange): KeyRange {
  return { from: keyOf(origin, firstSeq), to: keyOf(origin, endSeq) };
}

function keyOf(origin: string, seq: number): Uint8Array {
  return Buffer.concat([prefix, seqKey(origin, seq)]);
}
