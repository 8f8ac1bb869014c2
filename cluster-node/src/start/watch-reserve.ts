import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { DiskReserve, type MeasuredSpace } from '../storage/disk-reserve.ts';
import type { NodeStore } from '../storage/open-node-store.ts';
import { diskSpace } from '../storage/store/disk/disk-room.ts';
import type { StoreHealth } from '../storage/store-health.ts';
import type { Startup } from './startup.ts';

/** Milliseconds between measurements that notice what other programs do to the disk. */
const intervalMs = 1_000;

/** Measures the room for new messages whenever the database has been written, and regularly. */
export async function watchReserve(
  { config, logger, metrics, opened }: Startup,
  store: NodeStore,
  disk: StoreHealth,
): Promise<DiskReserve> {
  const pages = (): Pick<MeasuredSpace, 'reusableBytes' | 'usedBytes'> => {
    try {
      return { reusableBytes: store.reusableBytes(), usedBytes: store.usedBytes() };
    } catch {
      // A database that cannot be read fails its next write, which reports the cause.
      return { reusableBytes: 0, usedBytes: 0 };
    }
  };
  const measure = async (): Promise<MeasuredSpace | undefined> => {
    const space = await diskSpace(config.node.dataDir);
    return space && { ...space, ...pages() };
  };
  const reserve = new DiskReserve({ measure, written: store.space, logger }, config.node.reserveBytes);
  await reserve.measure();
  disk.onTransferred(() => void reserve.measure());
  disk.onRecovered(() => {
    reserve.recovered();
    void reserve.measure();
  });
  const timer = setInterval(() => void reserve.measure(), intervalMs).unref();
  opened.defer(() => clearInterval(timer));
  exposeGauge(metrics, {
    name: 'grapevine_disk_room_bytes',
    help: 'Space for new messages: free space and free pages of the database, without the reserve. At 0, publishes are refused.',
    samples: () => (reserve.roomBytes === undefined ? [] : [[{}, reserve.roomBytes]]),
  });
  return reserve;
}
