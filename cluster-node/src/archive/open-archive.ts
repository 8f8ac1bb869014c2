/** Opens the configured archive. The library of an engine is loaded only if that is used. */
import type { ArchiveConfig } from '@grapevine/shared/config/schema.ts';
import { latestText } from '@grapevine/shared/files/latest-text.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import type { Archive } from './archive.ts';
import type { NatsArchive } from './nats-archive.ts';

/**
 * Returns undefined if no archive is configured. During a move to S3, both are configured, and it opens the one in
 * NATS. `client` is the name that the archive's servers see.
 */
export async function openArchive(config: ArchiveConfig, client: string): Promise<Archive | undefined> {
  if (config.servers.length > 0) return openNatsArchive(config, client);
  if (config.s3 === undefined) return undefined;
  const { S3Archive } = await import('./s3-archive.ts');
  return new S3Archive(config.s3, client, systemClock);
}

export async function openNatsArchive(config: ArchiveConfig, client: string): Promise<NatsArchive> {
  const { servers, bucket, replicas, credentialsFile: path, tls } = config;
  const { NatsArchive } = await import('./nats-archive.ts');
  const credentials = path === undefined ? undefined : latestText(path);
  return new NatsArchive({ servers, bucket, replicas, client, credentials, tls });
}
