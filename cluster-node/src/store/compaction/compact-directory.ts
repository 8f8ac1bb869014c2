import { existsSync, lstatSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import type { CompactionResult } from '@grapevine/shared/contracts/cluster/compaction.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { OnProgress } from '@grapevine/shared/progress/progress.ts';
import { databaseDirectory } from '../data-directory/database-identity.ts';
import { lockDirectory, lockFile } from '../data-directory/directory-lock.ts';
import { unusable } from '../disk/disk-trouble.ts';
import { diskSpace } from '../disk/file-system-space.ts';
import { dataFile, LmdbKeyValue, requireDatabase } from '../lmdb/lmdb-key-value.ts';
import { checkSchema } from '../schema.ts';
import { copyDatabase, copyingStep } from './copy-database.ts';
import { createLike } from './create-like.ts';
import { compactCopy, finishCompaction, replaceDatabase } from './replace-database.ts';

export interface CompactionPorts {
  /** An error that this callback throws ends the compaction, and leaves the database as it was. */
  readonly onProgress?: OnProgress;
  readonly measure?: typeof diskSpace;
}

/** Bytes that stay free beside the copy, for partly filled pages. LMDB may end the process if a page does not fit. */
const marginBytes = 4 * 1024 * 1024;

/**
 * Shrinks the database's file of a stopped node. All records stay as they are, including the position in the journal,
 * so the next start applies what a crash has left in the journal. Throws `DATA_DIR_IN_USE`, `DATA_DIR_UNUSABLE`,
 * `DISK_FULL`, `DATA_FORMAT_UNKNOWN` or `DATA_DAMAGED`. Corruption of the structure of the file can crash the process.
 */
export async function compactDirectory(dataDir: string, ports: CompactionPorts = {}): Promise<CompactionResult> {
  requireDatabase(databaseDirectory(dataDir));
  try {
    await createMissingLocks(dataDir);
    using held = new DisposableStack();
    held.adopt(lockDirectory(dataDir), (lock) => lock.release());
    await finishCompaction(dataDir);
    try {
      return await copyAndReplace(dataDir, ports);
    } finally {
      await finishCompaction(dataDir);
    }
  } catch (error) {
    throw error instanceof GrapevineError ? error : unusable(`compact ${dataDir}`, error);
  }
}

/**
 * A backup may be missing the lock files. SQLite and LMDB would create them with the current user as owner, who need
 * not be the node's user.
 */
async function createMissingLocks(dataDir: string): Promise<void> {
  const directory = databaseDirectory(dataDir);
  for (const path of [lockFile(dataDir), join(directory, 'lock.mdb')]) {
    if (!existsSync(path)) await createLike(statSync(dataFile(directory)), path);
  }
}

async function copyAndReplace(dataDir: string, ports: CompactionPorts): Promise<CompactionResult> {
  const { onProgress, measure = diskSpace } = ports;
  const directory = databaseDirectory(dataDir);
  const copy = compactCopy(dataDir);
  const original = lstatSync(dataFile(directory));
  if (!original.isFile()) {
    const message = `Expected a regular file in ${dataFile(directory)}. To use another disk, make ${directory} the link.`;
    throw new GrapevineError('DATA_DIR_UNUSABLE', message);
  }
  requireFree(await usedBytesIn(directory), (await measure(directory))?.freeBytes);
  await createLike(original, copy);
  await copyDatabase(directory, copy, async (progress, bytes) => {
    onProgress?.(progress);
    // Other programs may fill the disk meanwhile.
    if (progress.step === copyingStep) requireFree(bytes, (await measure(directory))?.freeBytes);
    // Lets the process handle signals.
    else await eventLoopRound();
  });
  const afterBytes = Math.min(statSync(copy).size, original.size);
  if (afterBytes < original.size) await replaceDatabase(dataDir);
  return { beforeBytes: original.size, afterBytes };
}

/** Throws unless the database has this program's layout. */
async function usedBytesIn(directory: string): Promise<number> {
  const database = LmdbKeyValue.open(directory, { readOnly: true });
  try {
    checkSchema(database);
    return database.usedBytes;
  } finally {
    await database.close();
  }
}

function requireFree(bytes: number, freeBytes = Number.POSITIVE_INFINITY): void {
  if (freeBytes >= bytes + marginBytes) return;
  const [needs, has] = [bytes + marginBytes, freeBytes].map((size) => `${(size / 1e6).toFixed(1)} MB`);
  throw new GrapevineError('DISK_FULL', `The copy needs ${needs} of free space, and the disk has ${has}.`);
}
