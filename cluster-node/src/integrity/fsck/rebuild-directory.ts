import { chmodSync, chownSync, mkdirSync, rmSync, type Stats, statSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { databaseDirectory, databaseIdentity } from '../../store/data-directory/database-identity.ts';
import { lockDirectory } from '../../store/data-directory/directory-lock.ts';
import { diskDirectory } from '../../store/data-directory/disk-directory.ts';
import { isOriginal, originDatabaseFile, readOriginDatabase } from '../../store/data-directory/origin-database.ts';
import { flushPath, renameDurably } from '../../store/disk/durable-file.ts';
import { readJournaled } from '../../store/journal/journaled-key-value.ts';
import { dataFile, LmdbKeyValue, requireDatabase } from '../../store/lmdb/lmdb-key-value.ts';
import { CheckedReader } from '../../store/parity/checked-reader.ts';
import { checkSchema } from '../../store/schema.ts';
import { type RebuildOptions, rebuild } from './rebuild.ts';

/**
 * Rebuilds the database of a stopped node, including its journal (see `rebuild`). Writes a new database beside the old
 * database, and replaces the old database once the new database is complete and flushed. If this is interrupted, the
 * old database is unchanged, and the next attempt or start removes the unfinished database. Needs as much free space as
 * the database has.
 */
export async function rebuildDirectory(dataDir: string, onProgress: RebuildOptions['onProgress']): Promise<void> {
  requireDatabase(databaseDirectory(dataDir));
  using held = new DisposableStack();
  held.adopt(lockDirectory(dataDir), (lock) => lock.release());
  const unfinished = unfinishedDirectory(dataDir);
  const file = dataFile(databaseDirectory(dataDir));
  const original = statSync(file);
  removeUnfinishedRebuild(dataDir);
  mkdirSync(unfinished, { mode: 0o700 });
  held.defer(() => removeUnfinishedRebuild(dataDir));
  giveToOwnerOf(original, unfinished);
  await fill(unfinished, dataDir, onProgress);
  chmodSync(dataFile(unfinished), original.mode & 0o777);
  giveToOwnerOf(original, dataFile(unfinished));
  await flushPath(dataFile(unfinished));
  const wasOriginal = isOriginal(readOriginDatabase(diskDirectory(dataDir)), databaseIdentity(dataDir));
  await renameDurably(dataFile(unfinished), file);
  // The new file has the same logs, so the node keeps its origin.
  if (wasOriginal) diskDirectory(dataDir).write(originDatabaseFile, databaseIdentity(dataDir));
}

/**
 * Removes what an interrupted rebuild has left, because erasures would not reach the texts in it. The caller holds the
 * directory's lock. Throws a system error.
 */
export function removeUnfinishedRebuild(dataDir: string): void {
  // Releases before 0.5.0 used the second directory.
  for (const directory of [unfinishedDirectory(dataDir), join(dataDir, 'db-rebuild')]) {
    rmSync(directory, { recursive: true, force: true });
  }
}

/** In the same file system as the database. The name has no dot: lmdb would treat it as a file name. */
function unfinishedDirectory(dataDir: string): string {
  return join(databaseDirectory(dataDir), 'rebuild');
}

/**
 * Lets the node use what root has created. Only root may change a file's owner, so for other users this does nothing.
 */
function giveToOwnerOf({ uid, gid }: Stats, path: string): void {
  try {
    chownSync(path, uid, gid);
  } catch (error) {
    if (!(error instanceof Error && 'code' in error && error.code === 'EPERM')) throw error;
  }
}

async function fill(directory: string, dataDir: string, onProgress: RebuildOptions['onProgress']): Promise<void> {
  await using opened = new AsyncDisposableStack();
  const source = LmdbKeyValue.open(databaseDirectory(dataDir), { readOnly: true });
  opened.defer(() => source.close());
  const target = LmdbKeyValue.open(directory, { readOnly: false });
  opened.defer(() => target.close());
  const data = readJournaled(new CheckedReader(source), dataDir);
  checkSchema(data);
  const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
  await rebuild(data, target, { checks, nowMs: systemClock.wallMs(), onProgress });
}
