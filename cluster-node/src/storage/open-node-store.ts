import { accessSync, constants } from 'node:fs';
import { makeFolder } from '@grapevine/shared/files/make-folder.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { recoverLogs } from '../integrity/damage/recover.ts';
import { buildMissingStates } from '../migrations/build-states.ts';
import { unsignedPlace } from '../migrations/formats/unsigned-record.ts';
import { nodeHeadVerifier } from '../replication/crypto/ed25519.ts';
import { nodeTreeHash } from '../replication/crypto/node-tree-hash.ts';
import { databaseFolder } from './data-folder/database-identity.ts';
import { lockFolder } from './data-folder/folder-lock.ts';
import { isSystemError, unusable } from './store/disk/disk-trouble.ts';
import { JournaledKeyValue } from './store/journal/journaled-key-value.ts';
import type { WrittenSpace } from './store/journal/unapplied-writes.ts';
import { type DatabaseSizes, LmdbKeyValue } from './store/lmdb/lmdb-key-value.ts';
import type { LogStore } from './store/log-store.ts';
import { checkSchema } from './store/schema.ts';
import { type StoreObserver, silentObserver } from './store/store-observer.ts';
import type { ErasedVersions } from './views/erasure/erased-versions.ts';
import type { RequestedErasures } from './views/erasure/requested-erasures.ts';
import { IndexedLogStore } from './views/indexed-log-store.ts';
import type { LoggedRevocations } from './views/records/logged-revocations.ts';
import type { TopicSchemas } from './views/records/topic-schemas.ts';
import type { EntryReader } from './views/stored-entry.ts';
import type { Views } from './views/views.ts';

export interface NodeStore {
  readonly log: LogStore;
  readonly views: Views;
  /** Reads an entry that clients may see, with the start of its segment. It is faster than `views.entry`. */
  readonly readEntry: EntryReader;
  /** The same for the records of the nodes. */
  readonly readRecord: EntryReader;
  /** Messages whose erasure was requested. */
  readonly erasures: RequestedErasures;
  readonly erasedVersions: ErasedVersions;
  /** See `LmdbKeyValue.usedBytes`. */
  readonly usedBytes: () => number;
  /** See `LmdbKeyValue.reusableBytes`. */
  readonly reusableBytes: () => number;
  readonly space: WrittenSpace;
  /** See `LmdbKeyValue.sizes`. */
  readonly sizes: () => DatabaseSizes;
  /** See `JournaledKeyValue.wipe`. */
  readonly wipe: JournaledKeyValue['wipe'];
  /** See `JournaledKeyValue.pack`. */
  readonly pack: JournaledKeyValue['pack'];
  /** The schemas of messages. */
  readonly schemas: TopicSchemas;
  readonly revocations: LoggedRevocations;
  /** Origins whose head or tree was damaged and has been rebuilt. */
  readonly recovered: readonly string[];
  /** Waits for pending commits, then releases the folder. */
  close(): Promise<void>;
}

/**
 * Opens a node's data folder for this process only. Creates a missing folder. Throws `DATA_DIR_UNUSABLE`,
 * `DATA_DIR_IN_USE` or `DISK_FULL` if the folder cannot be used, `DATA_FORMAT_UNKNOWN` if another version wrote it, and
 * `DATA_DAMAGED` if its data is inconsistent.
 */
export async function openNodeStore(dataDir: string, observer: StoreObserver = silentObserver): Promise<NodeStore> {
  requireFolder(databaseFolder(dataDir));
  requireWritable(dataDir);
  const lock = lockFolder(dataDir);
  try {
    const database = LmdbKeyValue.open(databaseFolder(dataDir), { readOnly: false });
    // Check this first: nothing may be written to data with another layout.
    checkSchema(database);
    const data = await JournaledKeyValue.open(database, dataDir, observer);
    const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
    const recovered = await recoverLogs(data, checks, systemClock.wallMs());
    await buildMissingStates(data);
    const store = await IndexedLogStore.open(data, nodeTreeHash);
    return {
      recovered,
      log: store,
      views: store.views,
      readEntry: (origin, firstSeq, seq) => store.views.readable(origin, firstSeq, seq)?.entry,
      readRecord: (origin, firstSeq, seq) => store.views.record(origin, firstSeq, seq),
      erasures: store.erasures,
      erasedVersions: store.erasedVersions,
      usedBytes: () => database.usedBytes,
      reusableBytes: () => database.reusableBytes,
      space: data.space,
      sizes: () => database.sizes(),
      // A crash of release 0.2.0 may have left a copy of a text there.
      wipe: (places, stop) => data.wipe([...places, unsignedPlace], stop),
      pack: (table, range) => data.pack(table, range),
      schemas: store.schemas,
      revocations: store.revocations,
      close: async () => {
        await store.close();
        lock.release();
      },
    };
  } catch (error) {
    lock.release();
    throw isSystemError(error) ? unusable(`use the data folder ${dataDir}`, error) : error;
  }
}

/** Reports a read-only file system with a clear error, before a library fails on its first write. */
function requireWritable(folder: string): void {
  try {
    accessSync(folder, constants.W_OK);
  } catch (error) {
    throw unusable(`write to the data folder ${folder}`, error);
  }
}

function requireFolder(folder: string): void {
  try {
    makeFolder(folder);
  } catch (error) {
    throw unusable(`make the folder ${folder}`, error);
  }
}
