import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { recoverLogs } from '../integrity/corruption/recover.ts';
import { buildMissingStates } from '../migrations/build-states.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { JournaledKeyValue } from '../store/journal/journaled-key-value.ts';
import type { WrittenSpace } from '../store/journal/unapplied-writes.ts';
import type { KeyValueStore } from '../store/key-value.ts';
import type { LmdbKeyValue } from '../store/lmdb/lmdb-key-value.ts';
import type { LogStore } from '../store/log-store.ts';
import { unsignedLocation } from '../store/old-formats/unsigned-record.ts';
import type { ParityCheck } from '../store/parity/parity-database.ts';
import type { ErasedVersions } from '../views/erasure/erased-versions.ts';
import type { RequestedErasures } from '../views/erasure/requested-erasures.ts';
import { IndexedLogStore } from '../views/indexed-log-store.ts';
import type { LoggedRevocations } from '../views/records/logged-revocations.ts';
import type { TopicSchemas } from '../views/records/topic-schemas.ts';
import type { Views } from '../views/views.ts';

export interface NodeStore {
  readonly log: LogStore;
  readonly views: Views;
  readonly erasures: RequestedErasures;
  readonly erasedVersions: ErasedVersions;
  readonly database: OpenDatabase['database'];
  readonly parity: ParityCheck;
  readonly space: WrittenSpace;
  readonly wipe: JournaledKeyValue['wipe'];
  readonly pack: JournaledKeyValue['pack'];
  readonly schemas: TopicSchemas;
  readonly revocations: LoggedRevocations;
  /** Origins whose head or tree was corrupted and has been rebuilt. */
  readonly recovered: readonly string[];
  /** Waits for pending commits, then releases the data directory. */
  close(): Promise<void>;
}

export interface OpenDatabase {
  /** The store through which all reads and writes go. */
  readonly data: KeyValueStore & Pick<JournaledKeyValue, 'space' | 'wipe' | 'pack'>;
  /** Reports what occupies the disk space. */
  readonly database: Pick<LmdbKeyValue, 'usedBytes' | 'reusableBytes' | 'sizes'>;
  /** Checks the records in the database file against their parity, for the scrub and for repairs. */
  readonly parity: ParityCheck;
  /** Called after `data` is closed. */
  release(): void;
}

/** Repairs and converts the data in a database, and reads its logs. Throws like `openNodeStore`. */
export async function nodeStoreOn(
  { data, database, parity, release }: OpenDatabase,
  clock: Clock,
  onProgress = ignoreProgress,
): Promise<NodeStore> {
  const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };
  const recovered = await recoverLogs(data, checks, clock.wallMs(), onProgress);
  await buildMissingStates(data, onProgress);
  const store = await IndexedLogStore.open(data, nodeTreeHash, clock);
  return {
    recovered,
    log: store,
    views: store.views,
    erasures: store.erasures,
    erasedVersions: store.erasedVersions,
    database,
    parity,
    space: data.space,
    // A crash of release 0.2.0 may have left a copy of a text in `unsignedLocation`, so that is wiped too.
    wipe: (locations, stop) => data.wipe([...locations, unsignedLocation], stop),
    pack: (table, range) => data.pack(table, range),
    schemas: store.schemas,
    revocations: store.revocations,
    close: async () => {
      await store.close();
      release();
    },
  };
}
