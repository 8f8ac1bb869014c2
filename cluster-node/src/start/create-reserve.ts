import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Task } from '../background/scheduler.ts';
import type { NodeStore } from '../node/node-store.ts';
import type { StoreHealth } from '../node/store-health.ts';
import { DiskReserve, type MeasuredSpace } from '../store/disk/disk-reserve.ts';
import type { Startup } from './startup.ts';

/** Measures the free space for new messages whenever the database has been written. */
export async function createReserve(
  { config, directory, logger, metrics }: Startup,
  store: NodeStore,
  disk: StoreHealth,
): Promise<DiskReserve> {
  const pages = (): Pick<MeasuredSpace, 'reusableBytes' | 'usedBytes'> => {
    try {
      return { reusableBytes: store.database.reusableBytes, usedBytes: store.database.usedBytes };
    } catch {
      // The error is ignored here: if the database cannot be read, its next write fails too, and reports the cause.
      return { reusableBytes: 0, usedBytes: 0 };
    }
  };
  const measure = async (): Promise<MeasuredSpace | undefined> => {
    const space = await directory.space();
    return space && { ...space, ...pages() };
  };
  const reserve = new DiskReserve({ measure, written: store.space, logger }, config.node.reserveBytes);
  await reserve.measure();
  disk.onTransferred(() => void reserve.measure());
  disk.onRecovered(() => {
    reserve.recovered();
    void reserve.measure();
  });
  exposeGauge(metrics, {
    name: 'grapevine_disk_room_bytes',
    help: 'Space for new messages: free space and free pages of the database, without the reserve. At 0, publishes are refused.',
    samples: () => (reserve.roomBytes === undefined ? [] : [[{}, reserve.roomBytes]]),
  });
  return reserve;
}

/** Notices what other programs do to the disk. A measurement that hangs does not delay the node's stop. */
export function measuringFreeSpace(reserve: DiskReserve): Task {
  return { name: 'measuring the free space', everyMs: 1_000, step: async () => void reserve.measure() };
}
