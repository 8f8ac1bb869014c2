import { hash } from 'node:crypto';
import type { RetentionRule } from '@grapevine/shared/config/node-schema.ts';
import type { ArchiveConfig, Config } from '@grapevine/shared/config/schema.ts';
import type { PruningState } from '@grapevine/shared/contracts/cluster/pruning-api.ts';

/**
 * All settings that decide what a node erases by rule. Members compare every field, and `status` shows the field names.
 * The tasks that erase get no other settings, so an option that they need must be added here.
 */
export interface ErasingSettings {
  readonly retention: readonly RetentionRule[];
  /** Undefined if this node does not prune. */
  readonly pruneAfterSeconds: number | undefined;
  /** Sorted. Retention asks the voters which messages the work queues need. */
  readonly voters: readonly string[];
  /** The archive's bucket, without server addresses, which can differ between hosts. Undefined without an archive. */
  readonly archive: string | undefined;
}

/** A digest in hex for each setting, by its name. */
export type SettingDigests = Readonly<Record<string, string>>;

export function erasingSettingsOf({ node, archive }: Config): ErasingSettings {
  const { retention, pruneAfterSeconds, queues } = node;
  return { retention, pruneAfterSeconds, voters: queues.voters.toSorted(), archive: bucketOf(archive) };
}

export function digestsOf(settings: ErasingSettings): SettingDigests {
  return Object.fromEntries(Object.entries(settings).map(([name, value]) => [name, digestOf(value)]));
}

export function digestOf(value: unknown): string {
  return hash('sha256', JSON.stringify(value ?? null));
}

/**
 * Returns the names of the settings in which a member differs. A setting that the member does not report is treated as
 * equal.
 */
export function otherSettingsIn({ settings: told }: PruningState, own: SettingDigests): string[] {
  return Object.keys(own).filter((name) => told[name] !== undefined && told[name] !== own[name]);
}

function bucketOf({ servers, bucket, s3 }: ArchiveConfig): string | undefined {
  if (servers.length > 0) return `nats:${bucket}`;
  return s3 && `s3:${s3.bucket}/${s3.prefix}`;
}
