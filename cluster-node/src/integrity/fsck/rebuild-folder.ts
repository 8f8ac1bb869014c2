import { mkdirSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { nodeHeadVerifier } from '../../replication/crypto/ed25519.ts';
import { nodeTreeHash } from '../../replication/crypto/node-tree-hash.ts';
import {
  databaseFolder,
  databaseIdentity,
  isOriginal,
  readOriginDatabase,
  recordOriginDatabase,
} from '../../storage/data-folder/database-identity.ts';
import { lockFolder } from '../../storage/data-folder/folder-lock.ts';
import { renameDurably } from '../../storage/store/durable-file.ts';
import { readJournaled } from '../../storage/store/journaled-key-value.ts';
import { dataFile, LmdbKeyValue, requireDatabase } from '../../storage/store/lmdb-key-value.ts';
import { checkSchema } from '../../storage/store/schema.ts';
import { type RebuildOptions, rebuild } from './rebuild.ts';

/**
 * Rebuilds the database of a stopped node, including its journal (see `rebuild`). Writes a new database beside the old
 * one and replaces the old one once the new one is complete and flushed. If this is interrupted, the old database is
 * unchanged and the next attempt removes the unfinished one. Needs as much free disk space as the database has.
 */
export async function rebuildFolder(dataDir: string, onProgress: RebuildOptions['onProgress']): Promise<void> {
  requireDatabase(databaseFolder(dataDir));
  const lock = lockFolder(dataDir);
  try {
    // No dot in the name: lmdb would treat it as a file name.
    const unfinished = join(dataDir, 'db-rebuild');
    rmSync(unfinished, { recursive: true, force: true });
    mkdirSync(unfinished, { mode: 0o700 });
    try {
      await fill(unfinished, dataDir, onProgress);
      const wasOriginal = isOriginal(readOriginDatabase(dataDir), databaseIdentity(dataDir));
      await renameDurably(dataFile(unfinished), dataFile(databaseFolder(dataDir)));
      // The new file has the same logs, so the node keeps its origin.
      if (wasOriginal) recordOriginDatabase(dataDir, databaseIdentity(dataDir));
    } finally {
      rmSync(unfinished, { recursive: true, force: true });
    }
  } finally {
    lock.release();
  }
}

async function fill(folder: string, dataDir: string, onProgress: RebuildOptions['onProgress']): Promise<void> {
  const source = LmdbKeyValue.open(databaseFolder(dataDir), { readOnly: true });
  try {
    const target = LmdbKeyValue.open(folder, { readOnly: false });
    try {
      const data = readJournaled(source, dataDir);
      checkSchema(data);
      const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
      await rebuild(data, target, { checks, nowMs: systemClock.wallMs(), onProgress });
    } finally {
      await target.close();
    }
  } finally {
    await source.close();
  }
}
