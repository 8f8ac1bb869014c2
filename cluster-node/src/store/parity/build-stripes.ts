/** Computes all stripes of a database, in short steps that let other work run. */
import { setImmediate as nextTurn } from 'node:timers/promises';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import { StepCounter } from '@grapevine/shared/progress/step-counter.ts';
import { isDiskFull } from '../disk/disk-trouble.ts';
import type { Change, KeyValue, RawDatabase, Table } from '../key-value.ts';
import { firstKey, keysUnder, lastKey, positionKey } from '../keys.ts';
import { completeMark } from './stored-stripes.ts';
import { Stripe, stripeKey } from './stripe.ts';
import { isSearchable, storedRecords, stripedTables } from './striped-records.ts';
import { cut, stripeRecords } from './write-stripes.ts';

/** Records that are read in one turn of the event loop, and for one transaction. The largest take 4 KiB each. */
const builtRecords = 16_384;

/**
 * An unfinished build leaves this record, with the journal's position as its value. Every release changes that position
 * when it writes, so the same position proves that the stripes so far are current.
 */
const unfinishedKey = Uint8Array.of(0xfd);
export const noUnfinishedBuild: Change = { table: 'parity', key: unfinishedKey, value: undefined };

/**
 * Writes all stripes, for the records as they are stored. Continues an interrupted build if nothing has been written
 * since. No other write may come in between.
 */
export async function buildStripes(database: RawDatabase, onProgress: OnProgress): Promise<void> {
  const position = database.get('meta', positionKey) ?? Uint8Array.of(0);
  const builtAt = database.get('parity', unfinishedKey);
  const isResumed = builtAt !== undefined && equalBytes(builtAt, position);
  const total = stripedTables.reduce((sum, table) => sum + database.count(table), 0);
  if (!isResumed) {
    await removeStripes(database);
    using checked = new StepCounter(onProgress, 'checking the order of records', total);
    for (const table of stripedTables) {
      if (!(await isInOrder(database, table, checked))) await database.rewrite(table, () => true);
    }
  }
  try {
    using built = new StepCounter(onProgress, 'computing the parity of records', total);
    built.add(database.count('parity') * stripeRecords.usual);
    await addStripes(database, { ...noUnfinishedBuild, value: position }, built);
  } catch (error) {
    // An incomplete set of stripes checks nothing, and would occupy the last free space of the disk.
    if (isDiskFull(error)) await removeStripes(database);
    throw error;
  }
}

async function removeStripes(database: RawDatabase): Promise<void> {
  const [any] = database.scan('parity');
  if (any !== undefined) await database.rewrite('parity', () => false);
}

/** Like `isSearchable`, in slices that overlap by one record. */
async function isInOrder(database: RawDatabase, table: Table, checked: StepCounter): Promise<boolean> {
  let slice: KeyValue[] = [];
  for (const record of database.scan(table)) {
    slice.push(record);
    checked.add(1);
    if (slice.length < builtRecords) continue;
    if (!isSearchable(database, table, slice)) return false;
    slice = [record];
    await nextTurn();
  }
  return isSearchable(database, table, slice);
}

async function addStripes(database: RawDatabase, unfinished: Change, built: StepCounter): Promise<void> {
  const rest: Change[] = [];
  for (const table of stripedTables) {
    for (let from: Uint8Array | undefined = builtUpTo(database, table); from !== undefined;) {
      const records = storedRecords(database, table, { from, to: lastKey }).take(builtRecords).toArray();
      const stripes = cut(table, from, lastKey, records);
      // If the table has more records, the last stripe is incomplete, and the next step begins with that stripe.
      from = records.length === builtRecords ? stripes.pop()?.from : undefined;
      const changes = stripes.map((stripe) => stripe.encode());
      if (from === undefined) rest.push(...changes);
      else await database.write([...changes, unfinished]);
      built.add(stripes.reduce((sum, { count }) => sum + count, 0));
    }
  }
  await database.write([...rest, noUnfinishedBuild, completeMark]);
}

/** The end of the last sound stripe of a table. The scrub finds a corrupted stripe later. */
function builtUpTo(database: RawDatabase, table: Table): Uint8Array {
  const range = { ...keysUnder(stripeKey(table, new Uint8Array(0))), reverse: true };
  for (const record of database.range('parity', range)) {
    const stripe = Stripe.decode(record);
    if (stripe !== undefined) return stripe.to;
  }
  return firstKey;
}
