import { limits } from '@grapevine/shared/contracts/limits.ts';
import { type RateLimit, rateLimitSchema } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { InvalidArgumentError } from 'commander';

/** Largest first. */
const msPerUnit = new Map(Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }));

/** Returns the limit in text such as `100/m` or `5/10s`. */
export function parseRateLimit(text: string): RateLimit {
  const [, jobs, units, unit = ''] = /^(\d+)\/(\d+)?([a-z]+)$/.exec(text) ?? [];
  const parsed = rateLimitSchema.safeParse({
    jobs: Number(jobs),
    perMs: Number(units ?? 1) * (msPerUnit.get(unit) ?? 0),
  });
  if (parsed.success) return parsed.data;
  throw new InvalidArgumentError(
    `Expected 1 to ${limits.rateJobs} jobs and a period of at most a day, such as 100/m or 5/10s.`,
  );
}

/** Returns a limit as `parseRateLimit` reads it. */
export function rateLimitText({ jobs, perMs }: RateLimit): string {
  const [unit, ms] = msPerUnit.entries().find(([, ms]) => perMs % ms === 0) ?? ['ms', 1];
  return `${jobs}/${perMs === ms ? '' : perMs / ms}${unit}`;
}
