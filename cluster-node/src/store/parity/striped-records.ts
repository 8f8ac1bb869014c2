/** Which records have stripes, and how to read them as they are stored. */
import { compareBytes } from '@grapevine/shared/encoding/bytes.ts';
import { type KeyRange, type KeyValue, type ScannedReader, type Table, tables } from '../key-value.ts';
import { allFillers } from '../keys.ts';
import type { Stripe } from './stripe.ts';

/**
 * Logs and their trees have no stripes: signed heads already prove them, and no parity may keep the text of an erased
 * message.
 */
export function isStriped(table: Table): boolean {
  return table !== 'segments' && table !== 'tiles' && table !== 'quarantine' && table !== 'parity';
}

export const stripedTables = tables.filter(isStriped);

/** The database writes fillers by itself while it wipes its file. */
function isFiller(table: Table, key: Uint8Array): boolean {
  return table === 'meta' && compareBytes(key, allFillers.from) >= 0 && compareBytes(key, allFillers.to) < 0;
}

/** Reads forward, and jumps over the fillers. */
export function* storedRecords(database: ScannedReader, table: Table, range: KeyRange): Generator<KeyValue> {
  for (const record of database.range(table, range)) {
    if (isFiller(table, record[0])) {
      if (!isFiller(table, range.to)) yield* storedRecords(database, table, { ...range, from: allFillers.to });
      return;
    }
    yield record;
  }
}

/** What a search finds in the range of a stripe. One record too many is enough to show corruption. */
export function recordsAt(database: ScannedReader, { table, from, to, count }: Stripe): KeyValue[] {
  const expected = count + 1;
  return storedRecords(database, table, { from, to, expected }).take(expected).toArray();
}

/** Whether these are exactly the records of the stripe, in order. */
export function matches(stripe: Stripe, records: readonly KeyValue[]): boolean {
  const isRight = ([key, value]: KeyValue, i: number): boolean => {
    const next = records[i + 1];
    return stripe.has(key, value) && (next === undefined || compareBytes(key, next[0]) < 0);
  };
  return records.length === stripe.count && records.every(isRight);
}

/**
 * The true records of a corrupted stripe, in order. If several records are lost, the result has fewer records than the
 * stripe's count. A corrupted key can hide its neighbours from a search, so this may read the whole table.
 */
export function recoverRecords(database: ScannedReader, stripe: Stripe): KeyValue[] {
  const nearby = recoverFrom(recordsAt(database, stripe), stripe);
  return nearby.length === stripe.count ? nearby : recoverFrom(database.scan(stripe.table), stripe);
}

function recoverFrom(candidates: Iterable<KeyValue>, stripe: Stripe): KeyValue[] {
  const sound = new Map<string, KeyValue>();
  for (const [key, value] of candidates) {
    if (stripe.covers(key) && stripe.has(key, value)) sound.set(key.toHex(), [key, value]);
  }
  const records = [...sound.values()];
  const missing = stripe.missingBeside(records);
  if (missing !== undefined) records.push(missing);
  return records.sort(([a], [b]) => compareBytes(a, b));
}

/**
 * Whether the range of a stripe has exactly the stripe's keys, and a search finds each of them. Values may be
 * corrupted.
 */
export function hasSoundKeys(database: ScannedReader, stripe: Stripe): boolean {
  const records = recordsAt(database, stripe);
  const hasItsKeys = records.length === stripe.count && records.every(([key]) => stripe.mayHave(key));
  return hasItsKeys && isSearchable(database, stripe.table, records);
}

/**
 * Whether the keys of a table are in order, and a search finds each of them. By default, this reads the whole table.
 */
export function isSearchable(database: ScannedReader, table: Table, records = database.scan(table)): boolean {
  let previous: Uint8Array = new Uint8Array(0);
  for (const [key] of records) {
    if (compareBytes(previous, key) >= 0 || database.get(table, key) === undefined) return false;
    previous = key;
  }
  return true;
}
