import { exposeGauge, scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { ArchiveReader } from './archive-reader.ts';
import type { Archiver } from './archiving/archiver.ts';
import type { BrokenObjects } from './broken-objects.ts';

export function observeUsedBytes(registry: Registry, usedBytes: () => number): void {
  const help = 'Bytes of the database that contain data. Its file can be larger.';
  scrapedMetrics(registry).gauge('grapevine_database_used_bytes', help, usedBytes);
}

export function observeArchive(
  registry: Registry,
  archiver: Pick<Archiver, 'counts' | 'backlogMs'>,
  { counts: read }: Pick<ArchiveReader, 'counts'>,
  broken: Pick<BrokenObjects, 'count'>,
): void {
  const { counts: archived } = archiver;
  const { counter, gauge } = scrapedMetrics(registry);
  exposeGauge(registry, {
    name: 'grapevine_archive_backlog_seconds',
    help: 'For how long the oldest work for the archive has been due, by `work`: `storing` or `erasing`.',
    labelNames: ['work'],
    samples: () => Object.entries(archiver.backlogMs).map(([work, ms]) => [{ work }, ms / 1_000]),
  });
  gauge(
    'grapevine_archive_broken_objects',
    'Objects of the archive that this node has found missing, corrupted or unreadable, and could not repair.',
    () => broken.count,
  );
  counter('grapevine_archive_stored_objects_total', 'Objects stored in the archive.', () => archived.uploads);
  counter('grapevine_archive_stored_bytes_total', 'Bytes stored in the archive.', () => archived.uploadedBytes);
  counter(
    'grapevine_archive_removed_bytes_total',
    'Bytes removed from this node because the archive has them.',
    () => archived.removedBytes,
  );
  counter(
    'grapevine_archive_failures_total',
    'Reads, and attempts to store or erase bodies, that failed because of the archive.',
    () => archived.failures + read.failures,
  );
  counter('grapevine_archive_fetched_objects_total', 'Objects fetched from the archive for reads.', () => read.objects);
  counter('grapevine_archive_fetched_bytes_total', 'Bytes fetched from the archive for reads.', () => read.bytes);
  counter(
    'grapevine_archive_refused_total',
    'Bodies from the archive that were missing or did not match their hashes.',
    () => read.refused,
  );
}
