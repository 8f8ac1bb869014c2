import { accessSync, constants } from 'node:fs';
import { corruptionSignals, rebuildAdvice } from '@grapevine/shared/contracts/cluster/rebuild-advice.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { makeDirectory } from '@grapevine/shared/files/make-directory.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { flushLog } from '@grapevine/shared/process/logging.ts';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import type { Logger } from 'pino';
import { databaseDirectory } from '../store/data-directory/database-identity.ts';
import { lockDirectory } from '../store/data-directory/directory-lock.ts';
import { markInUse } from '../store/data-directory/use-mark.ts';
import { isSystemError, orUnusable, unusable } from '../store/disk/disk-trouble.ts';
import { JournaledKeyValue } from '../store/journal/journaled-key-value.ts';
import { explainCorruption } from '../store/lmdb/lmdb-corruption.ts';
import { LmdbKeyValue } from '../store/lmdb/lmdb-key-value.ts';
import { ParityDatabase } from '../store/parity/parity-database.ts';
import { checkSchema } from '../store/schema.ts';
import { type StoreObserver, silentObserver } from '../store/store-observer.ts';
import { type NodeStore, nodeStoreOn } from './node-store.ts';

/**
 * After a crash, a node cannot start without its journal. So the node checks this often whether its files still exist,
 * instead of waiting for a write to notice their loss.
 */
const checkFilesMs = 10_000;

/**
 * Opens a node's data directory for this process only. Creates a missing directory. Throws `DATA_DIR_UNUSABLE`,
 * `DATA_DIR_IN_USE` or `DISK_FULL` if the directory cannot be used, `DATA_FORMAT_UNKNOWN` if another version wrote it,
 * and `DATA_DAMAGED` if its data is inconsistent.
 */
export async function openNodeStore(
  dataDir: string,
  observer: StoreObserver = silentObserver,
  logger?: Logger,
  onProgress = ignoreProgress,
): Promise<NodeStore> {
  orUnusable(`make the directory ${databaseDirectory(dataDir)}`, () => makeDirectory(databaseDirectory(dataDir)));
  // Reports a read-only file system with a clear error, before a library fails on its first write.
  orUnusable(`write to the data directory ${dataDir}`, () => accessSync(dataDir, constants.W_OK));
  const held = new DisposableStack();
  held.adopt(lockDirectory(dataDir), (lock) => lock.release());
  /** The outermost open layer of the store, which closes the layers below it. */
  let opened: LmdbKeyValue | JournaledKeyValue | undefined;
  try {
    const { wasLeft } = held.adopt(markInUse(dataDir), (mark) => mark.remove());
    if (wasLeft && logger !== undefined) await warnOfCrash(dataDir, logger);
    const database = LmdbKeyValue.open(databaseDirectory(dataDir), { readOnly: false });
    opened = database;
    const parity = new ParityDatabase(database, onProgress);
    // Check this first: nothing may be written to data with another layout.
    checkSchema(parity);
    const data = await JournaledKeyValue.open(parity, dataDir, observer);
    opened = data;
    held.use(setInterval(() => data.checkFiles(), checkFilesMs).unref());
    return await nodeStoreOn({ data, database, parity, release: () => held.dispose() }, systemClock, onProgress);
  } catch (error) {
    // An open store would keep trying to recover, and then replace the journal of the next start.
    await opened?.close().catch(() => {
      // The error of the start is the one to report.
    });
    held.dispose();
    throw isSystemError(error)
      ? unusable(`use the data directory ${dataDir}`, error)
      : withAdvice(explainCorruption(error), dataDir);
  }
}

/** The warning is written before the database is opened, because that may crash this process too. */
async function warnOfCrash(dataDir: string, logger: Logger): Promise<void> {
  const condition = `If it has ended with one of the signals ${corruptionSignals.join(', ')}, its database is probably corrupted.`;
  logger.warn(`the node did not close its database last time. ${condition} ${rebuildAdvice(dataDir)}`);
  await flushLog(logger);
}

/** Replaces the general advice in a `DATA_DAMAGED` error by the rebuild command for this directory. */
function withAdvice(error: unknown, dataDir: string): unknown {
  if (!(error instanceof GrapevineError) || error.code !== 'DATA_DAMAGED') return error;
  const finding = error.message.replace(` ${rebuildAdvice()}`, '');
  return new GrapevineError('DATA_DAMAGED', `${finding} ${rebuildAdvice(dataDir)}`, { cause: error });
}
