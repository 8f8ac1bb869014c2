/** Computes stripes: those that a transaction changes, or all of a database. */
import { compareBytes } from '@grapevine/shared/encoding/bytes.ts';
import { Batch } from '../batch.ts';
import { isDiskFull } from '../disk/disk-trouble.ts';
import type { Change, KeyValue, RawDatabase, Table } from '../key-value.ts';
import { everything, firstKey, lastKey } from '../keys.ts';
import type { CheckedReader } from './checked-reader.ts';
import { completeMark } from './stored-stripes.ts';
import { Stripe } from './stripe.ts';
import { isSearchable, isStriped, storedRecords, stripedTables } from './striped-records.ts';

/** Records in a stripe. Fewer take more space, and more slow down short ranges, which read whole stripes. */
const stripeRecords = { min: 8, usual: 32, max: 48 } as const;
/** Records that are read for one transaction of a build. The largest take 4 KiB of memory each. */
const builtRecords = 16_384;

/** The `fresh` stripes cover the same keys as the `old` ones. */
export interface StripeUpdate {
  readonly old: Stripe[];
  readonly fresh: Stripe[];
}

/** The result is worthless if the reader has no stripes afterwards. */
export function updateStripes(reader: CheckedReader, changes: readonly Change[]): StripeUpdate {
  const update: StripeUpdate = { old: [], fresh: [] };
  const after = new Batch(reader);
  for (const change of changes) if (isStriped(change.table)) after.add(change);
  for (const table of stripedTables) {
    const waiting = after.changedIn(table, { ...everything, reverse: true });
    for (let next = waiting.at(-1); next !== undefined; next = waiting.at(-1)) {
      const changed = changeStripe(reader, next, waiting, update.old);
      if (changed === undefined) return update;
      const { from, to, count } = changed;
      const parts = count > stripeRecords.max ? cut(table, from, to, [...after.range(table, { from, to })]) : [changed];
      for (const part of parts) update.fresh.push(part);
    }
  }
  return update;
}

/**
 * Returns the new version of the stripe with the change `first`, joined with the following ones while it is too small.
 * Takes their changes from the end of `waiting`, and adds their versions so far to `old`.
 */
function changeStripe(reader: CheckedReader, first: Change, waiting: Change[], old: Stripe[]): Stripe | undefined {
  const { table } = first;
  let changed: Stripe | undefined;
  do {
    const stripe = reader.stripeAt(table, changed?.to ?? first.key);
    if (stripe === undefined) return undefined;
    old.push(stripe);
    changed ??= new Stripe(table, stripe.from, stripe.from);
    changed.absorb(stripe);
    const start = waiting.findLastIndex(({ key }) => compareBytes(key, stripe.to) >= 0) + 1;
    for (const { key, value } of waiting.splice(start)) {
      const before = stripe.mayHave(key) ? reader.valueIn(stripe, key) : undefined;
      if (!reader.hasStripes) return undefined;
      if (before !== undefined) changed.remove(key, before);
      if (value !== undefined) changed.add(key, value);
    }
  } while (changed.count < stripeRecords.min && !changed.isLast);
  return changed;
}

/** Rewrites all stripes, for the records as they are stored. No other write may come in between. */
export async function buildStripes(database: RawDatabase): Promise<void> {
  await removeStripes(database);
  try {
    await addStripes(database);
  } catch (error) {
    // An incomplete set checks nothing, and would keep the last room of the disk.
    if (isDiskFull(error)) await removeStripes(database);
    throw error;
  }
}

async function removeStripes(database: RawDatabase): Promise<void> {
  const [any] = database.scan('parity');
  if (any !== undefined) await database.rewrite('parity', () => false);
}

async function addStripes(database: RawDatabase): Promise<void> {
  const rest: Change[] = [];
  for (const table of stripedTables) {
    if (!isSearchable(database, table)) await database.rewrite(table, () => true);
    for (let from: Uint8Array | undefined = firstKey; from !== undefined; ) {
      const records = storedRecords(database, table, { from, to: lastKey }).take(builtRecords).toArray();
      const stripes = cut(table, from, lastKey, records);
      // If the table has more, the last stripe is incomplete, and the next step begins with it.
      from = records.length === builtRecords ? stripes.pop()?.from : undefined;
      const changes = stripes.map((stripe) => stripe.encode());
      if (from === undefined) rest.push(...changes);
      else await database.write(changes);
    }
  }
  await database.write([...rest, completeMark]);
}

/** Divides a range with these records into stripes of about equal size. */
function cut(table: Table, from: Uint8Array, to: Uint8Array, records: readonly KeyValue[]): Stripe[] {
  const count = Math.max(1, Math.ceil(records.length / stripeRecords.usual));
  const startOf = (part: number): number => Math.floor((part * records.length) / count);
  const stripes: Stripe[] = [];
  for (let part = 0; part < count; part++) {
    const own = records.slice(startOf(part), startOf(part + 1));
    const last = own.at(-1);
    const next = records[startOf(part + 1)];
    const end = last === undefined || next === undefined ? to : boundBetween(last[0], next[0]);
    stripes.push(new Stripe(table, stripes.at(-1)?.to ?? from, end, own));
  }
  return stripes;
}

/** The shortest start of `upper` that is greater than `lower`. */
function boundBetween(lower: Uint8Array, upper: Uint8Array): Uint8Array {
  return new Uint8Array(upper.subarray(0, upper.findIndex((byte, i) => byte !== lower[i]) + 1));
}
