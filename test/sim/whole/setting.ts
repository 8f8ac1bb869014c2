import { type Config, configSchema } from '@grapevine/shared/config/schema.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';

/** The topics of the callers. Only those below `short/` expire, and those below `state/` and `keys/` have keys. */
export const topics = {
  kept: ['log/a', 'log/b'],
  expiring: ['short/a'],
  states: ['state/a'],
  conditional: ['keys/a', 'keys/b', 'keys/c', 'keys/d'],
  sized: ['sized/a'],
  room: 'rooms/a',
} as const;

/** With retention, the age at which a message of `short/*`, or a replaced one with a key, expires. */
export const maxAgeMs = 20_000;

/** A block is pruned only after two passes over the archive. At their usual pace, no run would last that long. */
export const archiveExpiryPauseMs = 3_000;

/** The cluster of one run. */
export interface Setting {
  readonly nodes: number;
  readonly hasRetention: boolean;
  readonly prunes: boolean;
  readonly hasArchive: boolean;
  /** The usual time from one host to another, in milliseconds. */
  readonly latencyMs: number;
  /** If it is short, a fault can last until the others have forgotten its node. Default: that of the option. */
  readonly forgetAfterMs?: number;
}

export function drawSetting(random: Random): Setting {
  const isOn = (): boolean => random.float() < 0.5;
  return {
    nodes: [1, 2, 2, 3, 3, 3, 3, 5][random.below(8)] ?? 3,
    hasRetention: isOn(),
    prunes: isOn(),
    hasArchive: isOn(),
    latencyMs: [0.2, 0.2, 3, 30][random.below(4)] ?? 0.2,
    ...(random.float() < 0.4 && { forgetAfterMs: 10_000 }),
  };
}

export function nodeNames({ nodes }: Setting): string[] {
  return Array.from({ length: nodes }, (_, i) => `node-${i + 1}`);
}

/** The voters are those that `grapevine init` chooses. */
export function configOf(name: string, setting: Setting): Config {
  const names = nodeNames(setting);
  const maxAgeSeconds = maxAgeMs / 1_000;
  const retention = [
    { topics: 'short/*', maxAgeSeconds },
    { topics: 'sized/*', maxBytes: 2 * 1024 * 1024 },
    { topics: 'state/*', keep: 'newest-per-key', maxAgeSeconds },
    { topics: 'locks/*', keep: 'newest-per-key', maxAgeSeconds },
    { topics: 'keys/*', keep: 'newest-per-key', maxAgeSeconds: 10 * maxAgeSeconds },
  ];
  return configSchema.parse({
    node: {
      name,
      seeds: names.filter((other) => other !== name).map((other) => `${other}:7201`),
      queues: { voters: names.slice(0, names.length < 3 ? 1 : 3), leaseMs: 5_000 },
      gossip: { catchUpBytes: 16 * 1024, forgetAfterMs: setting.forgetAfterMs },
      scrub: { passMs: 20_000, pauseMs: 10_000 },
      retention: setting.hasRetention ? retention : [],
      // A block that has to wait for the archive waits for this period again.
      ...(setting.prunes && { pruneAfterSeconds: setting.hasArchive ? 15 : 30 }),
    },
    archive: setting.hasArchive ? { servers: ['archive:4222'], removeAfterSeconds: 10 } : {},
  });
}
