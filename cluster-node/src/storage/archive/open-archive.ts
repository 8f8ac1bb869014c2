import type { ArchiveConfig } from '@grapevine/shared/config/schema.ts';
import { latestText } from '@grapevine/shared/files/latest-text.ts';
import type { Archive } from './archive.ts';
import { NatsArchive } from './nats-archive.ts';

/** Returns the configured archive; undefined if there is none. `client` is the name that the archive's servers see. */
export function openArchive(config: ArchiveConfig, client: string): Archive | undefined {
  const { servers, bucket, replicas, credentialsFile: path, tls } = config;
  if (servers.length === 0) return undefined;
  const credentials = path === undefined ? undefined : latestText(path);
  return new NatsArchive({ servers, bucket, replicas, client, credentials, tls });
}
