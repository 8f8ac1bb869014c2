/**
 * Replaces the database's file by its compact copy, so that the node keeps its origin and its votes after a crash at
 * any moment. Two small files name the database by its identity, and three files cannot be replaced at once. So a note
 * with the old and the new identity is flushed first, from which the next start can finish the work.
 */

import { existsSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { databaseDirectory, databaseIdentity, fileIdentity } from '../data-directory/database-identity.ts';
import { isOriginal, originDatabaseFile } from '../data-directory/origin-database.ts';
import { votesFile } from '../data-directory/voter-state.ts';
import { isSystemError, unusable } from '../disk/disk-trouble.ts';
import { flushPath, readIfPresent, renameDurably } from '../disk/durable-file.ts';
import { dataFile } from '../lmdb/lmdb-key-value.ts';
import { createLike } from './create-like.ts';

/** Where a compaction writes its copy: in the same file system as the database. */
export function compactCopy(dataDir: string): string {
  return join(databaseDirectory(dataDir), 'compact.mdb');
}

function noteFile(dataDir: string): string {
  return join(databaseDirectory(dataDir), 'compact-note');
}

/** Makes the complete copy the database. `finishCompaction` must follow. */
export async function replaceDatabase(dataDir: string): Promise<void> {
  const copy = compactCopy(dataDir);
  const file = dataFile(databaseDirectory(dataDir));
  await flushPath(copy);
  await createLike(statSync(file), noteFile(dataDir), fileIdentity(dataDir, file) + fileIdentity(dataDir, copy));
  await flushPath(databaseDirectory(dataDir));
  await renameDurably(copy, file);
}

/**
 * Completes a compaction that has already replaced the database. If a compaction was interrupted earlier, removes its
 * files, because erasures would not reach the texts in its copy. The caller holds the directory's lock. Throws
 * `DATA_DIR_UNUSABLE` or `DISK_FULL`.
 */
export async function finishCompaction(dataDir: string): Promise<void> {
  const copy = compactCopy(dataDir);
  try {
    // Until the copy is renamed, the note may be incomplete, or still belong to root.
    const note = existsSync(copy) ? undefined : readIfPresent(noteFile(dataDir));
    if (note !== undefined) await passOnIdentity(dataDir, note);
    for (const path of [noteFile(dataDir), copy, `${copy}-lock`]) rmSync(path, { force: true });
  } catch (error) {
    throw isSystemError(error) ? unusable(`finish the compaction of ${dataDir}`, error) : error;
  }
}

async function passOnIdentity(dataDir: string, note: string): Promise<void> {
  const identity = databaseIdentity(dataDir);
  const [before = '', after] = note.split(/(?<=\n)/);
  for (const path of [originDatabaseFile, votesFile].map((name) => join(dataDir, name))) {
    const recorded = readIfPresent(path);
    // A directory that was copied before or after the replacement must still be recognized as a copy. Otherwise its
    // node would keep its origin, and could fork its log.
    if (!isOriginal(recorded, before) || !isOriginal(after, identity)) continue;
    const unfinished = `${path}.new`;
    rmSync(unfinished, { force: true });
    await createLike(statSync(path), unfinished, identity);
    await renameDurably(unfinished, path);
  }
}
