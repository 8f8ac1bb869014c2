/** The settings of a group, as options and as text. */
import type { GroupSettings } from '@grapevine/client/connect.ts';
import type { EveryField } from '@grapevine/shared/contracts/input/every-field.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { GroupChanges } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { type RateLimit, rateLimitSchema } from '@grapevine/shared/contracts/queues/group-settings.ts';
import { type Command, InvalidArgumentError } from 'commander';
import { addFilterOptions, type FilterOptions, filterOf } from '../../terminal/filter-options.ts';
import { parsePastTime } from '../../terminal/past-time.ts';
import { printableJson } from '../../terminal/printable.ts';
import { wholeNumber } from '../../terminal/whole-number.ts';
import type { Group } from './group.ts';

/** Largest first. */
const msPerUnit = new Map(Object.entries({ d: 86_400_000, h: 3_600_000, m: 60_000, s: 1_000, ms: 1 }));

/** The settings that have an option of the same name. A group is paused by a separate command. */
type OptionName = Exclude<keyof GroupChanges, 'topics' | 'filter' | 'paused'>;

/**
 * The values have the types of the client library, so this does not compile if a setting is missing from the library's
 * `GroupSettings`. An option that begins with `--no-` has the value false.
 */
type NamedOptions = { readonly [Name in OptionName]?: NonNullable<GroupSettings[Name]> | false };

export interface SettingOptions extends NamedOptions, FilterOptions {
  readonly topic?: readonly string[];
  readonly skipBefore?: string;
}

export function addSettingOptions(command: Command): void {
  command
    .option(
      '--topic <name...>',
      `topics to read, at most ${limits.groupTopics} (default: the one with the group's name)`,
    )
    .option('--ordered', 'deliver messages with the same key in order, one at a time')
    .option('--no-ordered', 'deliver them independently (default)')
    .option('--order-across-authors', 'like --ordered, and the same key of different end users is one key')
    .option('--no-order-across-authors', 'each end user has keys of its own (default)')
    .option(
      '--max-attempts <count>',
      'failed attempts after which a message becomes a dead letter (default: 5)',
      wholeNumber(1, limits.attempts),
    )
    .option(
      '--max-in-flight <count>',
      `messages that workers can have at the same time (default: ${limits.inFlight})`,
      wholeNumber(1, limits.inFlight),
    )
    .option('--rate-limit <jobs/period>', 'most jobs for all workers together, such as 100/m or 5/10s', parseRateLimit)
    .option('--no-rate-limit', 'deliver at any rate (default)')
    .option(
      '--max-depth <count>',
      'unsettled messages at which publishes to its topics fail with QUEUE_FULL',
      wholeNumber(1, limits.depth),
    )
    .option('--no-max-depth', 'accept any number (default)')
    .option(
      '--lease-ms <ms>',
      'how long the jobs of a worker that has died wait for another',
      wholeNumber(limits.minLeaseMs, limits.maxLeaseMs),
    )
    .option('--no-lease-ms', 'use node.queues.leaseMs (default)')
    .option('--keep-results', 'keep the results of all jobs')
    .option('--no-keep-results', 'keep only those of jobs that ask for it (default)')
    .option('--skip-before <time>', 'skip earlier messages, for a new group; 1s skips all that exist', parsePastTime);
  addFilterOptions(command);
}

/** Returns the body of a request that changes a group. */
export function changesOf(options: SettingOptions): object {
  const { rateLimit, maxDepth, leaseMs } = options;
  return {
    topics: options.topic,
    filter: filterOf(options),
    ordered: options.ordered,
    orderAcrossAuthors: options.orderAcrossAuthors,
    maxAttempts: options.maxAttempts,
    maxInFlight: options.maxInFlight,
    rateLimit: rateLimit === false ? null : rateLimit,
    maxDepth: maxDepth === false ? null : maxDepth,
    leaseMs: leaseMs === false ? null : leaseMs,
    keepResults: options.keepResults,
    skipBefore: options.skipBefore,
  } satisfies EveryField<Omit<GroupChanges, 'paused'>>;
}

/** How a group delivers, in one line. */
export function settingsOf(group: Group): string {
  const { filter, rateLimit, maxDepth, leaseMs } = group;
  const parts = {
    topics: `Reads ${group.topics.join(', ')}`,
    filter: filter !== undefined && `only ${printableJson(filter)}`,
    ordered: group.ordered && `in order of each key${group.orderAcrossAuthors ? ', across authors' : ''}`,
    maxAttempts: `${group.maxAttempts} attempts`,
    maxInFlight: `at most ${group.maxInFlight} in flight`,
    rateLimit: rateLimit !== undefined && `rate limit ${rateLimitText(rateLimit)}`,
    maxDepth: maxDepth !== undefined && `full at ${maxDepth} unsettled`,
    leaseMs: leaseMs !== undefined && `leases of ${leaseMs} ms`,
    keepResults: group.keepResults && 'keeps results',
    paused: group.paused && 'paused',
  } satisfies EveryField<Omit<GroupChanges, 'orderAcrossAuthors'>>;
  return Object.values(parts)
    .filter((part) => part !== false)
    .join(' · ');
}

/** Returns the limit in text such as `100/m` or `5/10s`. */
function parseRateLimit(text: string): RateLimit {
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
function rateLimitText({ jobs, perMs }: RateLimit): string {
  const [unit, ms] = msPerUnit.entries().find(([, ms]) => perMs % ms === 0) ?? ['ms', 1];
  return `${jobs}/${perMs === ms ? '' : perMs / ms}${unit}`;
}
