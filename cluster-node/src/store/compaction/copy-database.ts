/**
 * Copies an LMDB file record by record, without decoding the records. Records are appended in the order of their keys,
 * so pages are filled and never split. Nothing of a deleted value reaches the copy, and no value leaves bytes in
 * another page.
 */
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Progress } from '@grapevine/shared/progress/progress.ts';
import type { Database, RootDatabase } from 'lmdb';
import { z } from 'zod';
import { corrupted } from '../corruption.ts';
import { type Table, tables } from '../key-value.ts';
import { open } from '../lmdb/load-lmdb.ts';

type Records = Database<Buffer, Buffer>;
type Batch = readonly { readonly key: Buffer; readonly value: Buffer }[];

/** Called before each batch, with its size in bytes. An error ends the copy. */
export type BeforeBatch = (progress: Progress, bytes: number) => Promise<void>;

export const copyingStep = 'copying records';

/**
 * A transaction ends after this many bytes of records. This bounds the memory, and the time until a stop is noticed.
 */
const batchBytes = 1024 * 1024;
const binary = { encoding: 'binary', keyEncoding: 'binary' } as const;
const fileOptions = { ...binary, maxDbs: tables.length, overlappingSync: false };

/**
 * Copies the database in `directory` to the empty file `path`, and compares the two. Does not flush the copy. Throws
 * `DATA_FORMAT_UNKNOWN` for an unknown table, and `DATA_DAMAGED` if records are missing or out of order.
 */
export async function copyDatabase(directory: string, path: string, beforeBatch: BeforeBatch): Promise<void> {
  await using opened = new AsyncDisposableStack();
  const source = open<Buffer, Buffer>(directory, { ...fileOptions, readOnly: true });
  opened.defer(() => source.close());
  const target = open<Buffer, Buffer>(path, { ...fileOptions, noSubdir: true, noSync: true });
  opened.defer(() => target.close());
  const pairs = tablesIn(source).map(([name, from]) => ({
    name,
    from,
    to: target.openDB<Buffer, Buffer>({ ...binary, name }),
  }));
  const total = pairs.reduce((sum, { from }) => sum + countOf(from), 0);

  for (const step of [copyingStep, 'comparing records']) {
    let done = 0;
    for (const { name, from, to } of pairs) {
      for (const [batch, bytes] of batchesOf(from)) {
        await beforeBatch({ step, done, total }, bytes);
        if (step === copyingStep) append(to, batch);
        else if (!contains(to, batch)) throw corrupted(`The table ${name} differs from its copy.`);
        done += batch.length;
      }
      const expected = countOf(from);
      const found = countOf(to);
      if (found !== expected) throw corrupted(`Expected ${expected} records in the table ${name}, found ${found}.`);
    }
  }
}

function tablesIn(file: RootDatabase<Buffer, Buffer>): (readonly [Table, Records])[] {
  const known = tables.flatMap((name) => {
    // The data of an earlier release may be missing a table.
    const table: Records | undefined = file.openDB<Buffer, Buffer>({ ...binary, name });
    return table === undefined ? [] : [[name, table] as const];
  });
  if (known.length === countOf(file)) return known;
  const message = `The database has ${countOf(file)} tables, of which this program knows ${known.length}.`;
  throw new GrapevineError('DATA_FORMAT_UNKNOWN', message);
}

const statsSchema = z.object({ entryCount: z.int() });

function countOf(table: Records): number {
  return statsSchema.parse(table.getStats()).entryCount;
}

function* batchesOf(table: Records): Generator<readonly [Batch, bytes: number]> {
  let batch: Batch[number][] = [];
  let bytes = 0;
  for (const record of table.getRange()) {
    batch.push(record);
    bytes += record.key.length + record.value.length;
    if (bytes < batchBytes) continue;
    yield [batch, bytes];
    [batch, bytes] = [[], 0];
  }
  if (batch.length > 0) yield [batch, bytes];
}

function append(table: Records, batch: Batch): void {
  table.transactionSync(() => {
    for (const { key, value } of batch) table.putSync(key, value, { append: true });
  });
}

function contains(table: Records, batch: Batch): boolean {
  return batch.every(({ key, value }) => table.getBinary(key)?.equals(value) === true);
}
