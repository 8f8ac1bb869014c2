import type { Archive } from '../archive/archive.ts';
import { isArchiveFailure } from '../archive/archive-failure.ts';
import { observeUsedBytes } from '../archive/archive-metrics.ts';
import { ArchiveReader } from '../archive/archive-reader.ts';
import { type Bodies, localBodies } from '../archive/bodies.ts';
import { BrokenObjects } from '../archive/broken-objects.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { NodeStore } from '../node/node-store.ts';
import { StoreHealth } from '../node/store-health.ts';
import { waitForSpace } from '../node/wait-for-space.ts';
import { type OwnOrigin, openOwnOrigin, retireCopiedOrigin } from '../replication/own-origin.ts';
import { claimBootEpoch } from '../store/data-directory/boot-epoch.ts';
import { claimDirectory } from '../store/data-directory/directory-owner.ts';
import { observeDiskSpace } from '../store/disk/disk-metrics.ts';
import type { DiskReserve } from '../store/disk/disk-reserve.ts';
import { createReserve } from './create-reserve.ts';
import type { Startup } from './startup.ts';

/** A node's stored data, and the identity under which it writes. */
export interface NodeData extends OwnOrigin {
  readonly bootEpoch: number;
  readonly store: NodeStore;
  readonly disk: StoreHealth;
  readonly reserve: DiskReserve;
  readonly bodies: Bodies;
  /** Undefined if no archive is configured. */
  readonly archived:
    | { readonly archive: Archive; readonly reader: ArchiveReader; readonly broken: BrokenObjects }
    | undefined;
}

/**
 * Opens the data directory and the archive. Throws the errors of its ports, of `claimDirectory` and of `Archive.check`.
 */
export async function openData(startup: Startup): Promise<NodeData> {
  const { config, directory, clock, logger, metrics, opened } = startup;
  const disk = new StoreHealth(metrics, logger, clock);
  const store = await startup.openStore(disk, startup.progress.note);
  opened.defer(() => store.close());
  claimDirectory(directory, config.node.name);
  observeUsedBytes(metrics, () => store.database.usedBytes);
  if (store.recovered.length > 0) logger.error({ origins: store.recovered }, 'rebuilt corrupted trees or heads');

  const identity = await waitForSpace(async () => {
    await startup.finishLeftWork(store.log);
    retireCopiedOrigin(startup);
    return {
      ...openOwnOrigin(startup, store.log.heads(), clock.wallMs()),
      bootEpoch: claimBootEpoch(directory, clock),
    };
  }, startup);

  await observeDiskSpace(metrics, () => directory.space());
  const reserve = await createReserve(startup, store, disk);
  const archive = await startup.openArchive();
  if (archive === undefined) return { ...identity, store, disk, reserve, bodies: localBodies, archived: undefined };
  opened.defer(() => archive.close());
  await archive.check().catch((error: unknown) => {
    if (!isArchiveFailure(error)) throw error;
    logger.warn(
      { err: error },
      'the archive could not be checked; the node starts and checks it before its first write',
    );
  });
  const broken = new BrokenObjects(store.log);
  const reader = new ArchiveReader({
    archive,
    broken,
    data: store.log.flushed,
    hash: nodeTreeHash,
    clock,
    logger,
  });
  store.log.restoreWith((segment) => reader.segment(segment));
  return { ...identity, store, disk, reserve, bodies: reader, archived: { archive, reader, broken } };
}
