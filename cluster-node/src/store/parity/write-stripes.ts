/** Computes the stripes that a transaction changes. */
import { compareBytes } from '@grapevine/shared/encoding/bytes.ts';
import { Batch } from '../batch.ts';
import type { Change, KeyValue, Table } from '../key-value.ts';
import { everything } from '../keys.ts';
import type { CheckedReader } from './checked-reader.ts';
import { Stripe, stripeKey } from './stripe.ts';
import { isStriped, stripedTables } from './striped-records.ts';

/**
 * Records in a stripe. Smaller stripes take more space, and larger stripes slow down short ranges, which read whole
 * stripes.
 */
export const stripeRecords = { min: 8, usual: 32, max: 48 } as const;

interface ChangedStripe {
  readonly stripe: Stripe;
  /** The changes of records that the stripe includes. */
  readonly changes: readonly Change[];
  /** The former ends of the stripes that were joined, under which no stripe may stay stored. */
  readonly joinedAt: readonly Uint8Array[];
}

/**
 * Returns the changes to the stripes that belong to these changes of records. Returns undefined if the reader has no
 * stripes, or finds a corrupted stripe.
 */
export function updateStripes(reader: CheckedReader, changes: readonly Change[]): Change[] | undefined {
  const updates: Change[] = [];
  const newest = batchOf(
    reader,
    changes.filter(({ table }) => isStriped(table)),
  );
  for (const table of stripedTables) {
    const waiting = newest.changedIn(table, { ...everything, reverse: true });
    for (let next = waiting.at(-1); next !== undefined; next = waiting.at(-1)) {
      const changed = changeStripe(reader, next, waiting);
      if (changed === undefined) return undefined;
      for (const to of changed.joinedAt) updates.push({ table: 'parity', key: stripeKey(table, to), value: undefined });
      for (const part of partsOf(reader, changed)) updates.push(part.encode());
    }
  }
  return reader.hasStripes ? updates : undefined;
}

/**
 * Returns the new version of the stripe with the change `first`, joined with the following stripes while it is too
 * small. Takes their changes from the end of `waiting`.
 */
function changeStripe(reader: CheckedReader, first: Change, waiting: Change[]): ChangedStripe | undefined {
  const { table } = first;
  const changes: Change[] = [];
  const joinedAt: Uint8Array[] = [];
  let stripe: Stripe | undefined;
  do {
    if (stripe !== undefined) joinedAt.push(stripe.to);
    const stored = reader.takeStripe(table, stripe?.to ?? first.key);
    if (stored === undefined) return undefined;
    stripe ??= new Stripe(table, stored.from, stored.from);
    stripe.absorb(stored);
    const start = waiting.findLastIndex(({ key }) => compareBytes(key, stored.to) >= 0) + 1;
    for (const change of waiting.splice(start)) {
      const { key, value } = change;
      const before = stored.mayHave(key) ? reader.valueIn(stored, key) : undefined;
      if (!reader.hasStripes) return undefined;
      if (before !== undefined) stripe.remove(key, before);
      if (value !== undefined) stripe.add(key, value);
      changes.push(change);
    }
  } while (stripe.count < stripeRecords.min && !stripe.isLast);
  return { stripe, changes, joinedAt };
}

/** Divides a changed stripe if it has become too large. */
function partsOf(reader: CheckedReader, { stripe, changes }: ChangedStripe): Stripe[] {
  const { table, from, to, count } = stripe;
  if (count <= stripeRecords.max) return [stripe];
  return cut(table, from, to, [...batchOf(reader, changes).range(table, { from, to })]);
}

function batchOf(reader: CheckedReader, changes: readonly Change[]): Batch {
  const batch = new Batch(reader);
  for (const change of changes) batch.add(change);
  return batch;
}

/** Divides a range with these records into stripes of about equal size. */
export function cut(table: Table, from: Uint8Array, to: Uint8Array, records: readonly KeyValue[]): Stripe[] {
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
