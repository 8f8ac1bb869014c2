/** Creates the files of the write-ahead journal, and reads them after a crash. See `journal-format.ts`. */
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { corrupted, DataCorruption } from '../corruption.ts';
import { removeUnfinished, replaceDurably } from '../disk/durable-file.ts';
import { blockBytes, emptyFile, type JournalRecord, journalNames, mismatchOf, recordsIn } from './journal-format.ts';
import type { JournalPosition } from './journal-position.ts';

/**
 * Reads the acknowledged records from the files in `directory`. Throws `DATA_DAMAGED` if a record is missing, or if a
 * file is not this database's journal.
 */
export function readJournal(directory: string, { applied, id, salt }: JournalPosition): JournalRecord[] {
  if (salt === undefined) return [];
  const files = journalNames.map((name) => readFile(join(directory, name), id));
  return acknowledgedRecords(files, salt, applied);
}

/**
 * The records after `applied`, in order: all acknowledged records, and perhaps some records that were still being
 * written. Throws `DATA_DAMAGED` if an acknowledged record is missing.
 */
export function acknowledgedRecords(files: readonly Buffer[], salt: Uint8Array, applied: number): JournalRecord[] {
  const records = files.flatMap((file) => [...recordsIn(file, salt)]).filter(({ sequence }) => sequence > applied);
  records.sort((a, b) => a.sequence - b.sequence);
  const gap = records.findIndex(({ sequence }, i) => sequence !== applied + 1 + i);
  const found = gap === -1 ? records : records.slice(0, gap);
  const confirmed = records.reduce((newest, record) => Math.max(newest, record.confirmed), applied);
  const missing = applied + found.length + 1;
  if (missing <= confirmed) {
    throw corrupted(
      `Journal: record ${missing} is corrupted or missing, although all records up to ${confirmed} were acknowledged.`,
    );
  }
  return found;
}

/** Creates new files without records, replacing existing files. */
export async function createJournal(directory: string, id: Uint8Array): Promise<void> {
  // Write zeros instead of only reserving space. Otherwise the first write to each block would also have to flush the
  // file's block map.
  const empty = emptyFile(id);
  for (const name of journalNames) await replaceDurably(join(directory, name), empty);
}

/** Frees the space of the files that a failed `createJournal` has left. */
export function removeUnfinishedJournal(directory: string): void {
  for (const name of journalNames) removeUnfinished(join(directory, name));
}

/** Whether both files exist and belong to the database with this id. */
export function hasJournal(directory: string, id: Uint8Array): boolean {
  const paths = journalNames.map((name) => join(directory, name));
  return paths.every((path) => existsSync(path) && mismatchOf(readFileSync(path), id) === undefined);
}

/**
 * The path of a journal file in `directory` that contains records, if any. The directory must then have had a database.
 */
export function usedJournal(directory: string): string | undefined {
  const paths = journalNames.map((name) => join(directory, name));
  return paths.find((path) => existsSync(path) && !isUnused(readFileSync(path)));
}

function isUnused(file: Buffer): boolean {
  const records = file.subarray(blockBytes);
  return records.equals(Buffer.alloc(records.length));
}

function readFile(path: string, id: Uint8Array): Buffer {
  const file = readIfPossible(path);
  const mismatch = mismatchOf(file, id);
  if (mismatch !== undefined) throw corrupted(`Expected this database's journal in ${path}, found ${mismatch}.`);
  return file;
}

function readIfPossible(path: string): Buffer {
  try {
    return readFileSync(path);
  } catch (error) {
    throw new DataCorruption(`Expected the journal ${path} beside the database: ${String(error)}`, undefined, error);
  }
}
