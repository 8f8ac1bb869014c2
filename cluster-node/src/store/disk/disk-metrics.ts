import { exposeGauge, type Sample } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { DiskSpace } from './write-space.ts';

/**
 * Exposes the space in the file system of the data directory. Each scrape starts the measurement that the next scrape
 * reports, so that a disk that hangs delays no scrape.
 */
export async function observeDiskSpace(
  registry: Registry,
  diskSpace: () => Promise<DiskSpace | undefined>,
): Promise<void> {
  let space = await diskSpace();
  let isMeasuring = false;
  const measure = async (): Promise<void> => {
    isMeasuring = true;
    space = await diskSpace();
    isMeasuring = false;
  };
  const samplesOf = (bytes: number | undefined): Sample[] => (bytes === undefined ? [] : [[{}, bytes]]);
  exposeGauge(registry, {
    name: 'grapevine_disk_bytes',
    help: 'Size of the file system with the data directory.',
    samples: () => samplesOf(space?.totalBytes),
  });
  exposeGauge(registry, {
    name: 'grapevine_disk_free_bytes',
    help: 'Free space in the file system with the data directory, at the previous scrape.',
    samples() {
      if (!isMeasuring) void measure();
      return samplesOf(space?.freeBytes);
    },
  });
}
