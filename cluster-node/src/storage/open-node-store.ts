import { accessSync, constants } from 'node:fs';
import { makeFolder } from '@grapevine/shared/files/make-folder.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { databaseFolder } from './data-folder/database-identity.ts';
import { lockFolder } from './data-folder/folder-lock.ts';
import { type NodeStore, nodeStoreOn } from './node-store.ts';
import { isSystemError, orUnusable, unusable } from './store/disk/disk-trouble.ts';
import { JournaledKeyValue } from './store/journal/journaled-key-value.ts';
import { LmdbKeyValue } from './store/lmdb/lmdb-key-value.ts';
import { ParityDatabase } from './store/parity/parity-database.ts';
import { checkSchema } from './store/schema.ts';
import { type StoreObserver, silentObserver } from './store/store-observer.ts';

/**
 * Opens a node's data folder for this process only. Creates a missing folder. Throws `DATA_DIR_UNUSABLE`,
 * `DATA_DIR_IN_USE` or `DISK_FULL` if the folder cannot be used, `DATA_FORMAT_UNKNOWN` if another version wrote it, and
 * `DATA_DAMAGED` if its data is inconsistent.
 */
export async function openNodeStore(dataDir: string, observer: StoreObserver = silentObserver): Promise<NodeStore> {
  orUnusable(`make the folder ${databaseFolder(dataDir)}`, () => makeFolder(databaseFolder(dataDir)));
  // Reports a read-only file system with a clear error, before a library fails on its first write.
  orUnusable(`write to the data folder ${dataDir}`, () => accessSync(dataDir, constants.W_OK));
  const lock = lockFolder(dataDir);
  try {
    const database = LmdbKeyValue.open(databaseFolder(dataDir), { readOnly: false });
    const parity = new ParityDatabase(database);
    // Check this first: nothing may be written to data with another layout.
    checkSchema(parity);
    const data = await JournaledKeyValue.open(parity, dataDir, observer);
    return await nodeStoreOn({ data, database, parity, release: () => lock.release() }, systemClock);
  } catch (error) {
    lock.release();
    throw isSystemError(error) ? unusable(`use the data folder ${dataDir}`, error) : error;
  }
}
