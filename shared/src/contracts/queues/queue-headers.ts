/** Headers of messages that work queues read or write. */

import { expected } from '../input/expected.ts';
import { longestTopicName } from '../messages/topic-name.ts';
import { isMoment } from './moment.ts';
import { nameHash } from './name-hash.ts';
import { nextRunMs, type Repetition } from './repetition.ts';

/** When a message is delivered for the first time: ISO 8601 with a zone. */
const deliverAtHeader = 'grapevine-deliver-at';
/** The time of delivery as a delay, in milliseconds after the publication. */
const delayHeader = 'grapevine-delay-ms';
/** `high`, `normal` or `low`. */
export const priorityHeader = 'grapevine-priority';

/** Repeats a job at the times of a cron expression. */
const cronHeader = 'grapevine-cron';
/** The time zone of that expression, such as `Europe/Berlin`. Default: UTC. */
const timezoneHeader = 'grapevine-timezone';
/** Only this group delivers the message. Other groups that read the topic skip the message. */
export const groupHeader = 'grapevine-group';
/** Headers that say when a message is delivered. These headers do not apply to copies of the message. */
export const timeHeaders: readonly string[] = [deliverAtHeader, delayHeader, cronHeader, timezoneHeader];
/** Work queues add this header to repeated jobs: the time of this run in ISO 8601. */
export const runHeader = 'grapevine-run-at';
/**
 * The key of a job whose message has no key, such as a dead letter that was published again. With the key itself, the
 * copy would replace newer messages in the state of the topic, and end a repetition.
 */
export const jobKeyHeader = 'grapevine-job-key';
/**
 * Who published the original of a dead letter that somebody published again. Nodes remove this header from all other
 * messages.
 */
export const jobAuthorHeader = 'grapevine-job-author';

/**
 * With the value `true`, groups keep the result of the job. The name does not have the prefix of the other headers, so
 * that end users may set this header.
 */
export const keepResultHeader = 'keep-result';

const priorities = new Map(Object.entries({ high: 0, normal: 1, low: 2 } as const));

/** Up to 31 years. */
const milliseconds = /^\d{1,12}$/;

/** In the year 10889. The records of work queues have 48 bits for a time. */
const latestStoredMs = 2 ** 48 - 1;

type Headers = Readonly<Record<string, string>>;

/** What a header has to contain to be published. */
const forms = {
  [deliverAtHeader]: {
    isValid: isMoment,
    expects: 'a time with an unambiguous date and a zone, such as 2030-01-31T08:00:00Z',
  },
  [delayHeader]: {
    isValid: (text: string): boolean => milliseconds.test(text),
    expects: 'a whole number of milliseconds, at most 12 digits',
  },
  [priorityHeader]: {
    isValid: (text: string): boolean => priorities.has(text.toLowerCase()),
    expects: 'high, normal or low',
  },
} as const;

/**
 * Stored messages can have ambiguous times, which release 0.2.0 accepted. All nodes have to read these times in the
 * same way.
 */
function storedTimeMs(text: string): number {
  const isZoned = /^\d{4}-\d\d-\d\d$|(?:Z|GMT|UTC|[+-]\d\d:?\d\d)$/i.test(text);
  return (isZoned && Date.parse(text)) || 0;
}

/** The key by which work queues order a message, and which its worker gets. */
export function jobKeyOf({
  key,
  headers,
}: {
  readonly key?: string | null | undefined;
  readonly headers: Headers;
}): string | undefined {
  return key ?? (headers[jobKeyHeader] || undefined);
}

/** Who wrote the text of a message. */
export function jobAuthorOf({ author, headers }: { readonly author: string; readonly headers: Headers }): string {
  return headers[jobAuthorHeader] ?? author;
}

/**
 * The only group that delivers a message; undefined if all groups do. A dead letter keeps the headers of its original,
 * and belongs to the groups that read its own topic.
 */
export function onlyGroupOf(headers: Headers): string | undefined {
  return headers[deadLetterHeaders.group] === undefined ? headers[groupHeader] : undefined;
}

/** Whether a message asks for its result. A dead letter only passes the header on to its redriven copy. */
export function asksForResult(headers: Headers): boolean {
  return headers[keepResultHeader] === 'true' && headers[deadLetterHeaders.group] === undefined;
}

/** The idempotency key with which a dead letter is published again. */
export function redriveKey(letterId: string): string {
  return `redrive-${letterId}`;
}

/** The reverse of `redriveKey`; undefined for other keys. */
export function redrivenLetterId(idempotencyKey = ''): string | undefined {
  return /^redrive-([0-9a-f]{64})$/.exec(idempotencyKey)?.[1];
}

/** Returns when a message is repeated; undefined if the message is not repeated. */
export function repetitionOf(headers: Headers): Repetition | undefined {
  const cron = headers[cronHeader]?.trim();
  return cron === undefined ? undefined : { cron, timezone: headers[timezoneHeader]?.trim() ?? 'UTC' };
}

/** Returns `id` for most jobs. All runs of a repeated message have the same id, so the time of the run is added. */
export function idOfRun(id: string, headers: Headers): string {
  const runMs = Date.parse(headers[runHeader] ?? '');
  return Number.isNaN(runMs) ? id : `${id}-${runMs}`;
}

/** The library takes a seventh field with years, and needs a millisecond per range or step in that field. */
const maxYearRanges = 4;

function repetitionProblem(headers: Headers): string | undefined {
  const repetition = repetitionOf(headers);
  if (repetition === undefined) return undefined;
  // The library would read an expression with a colon as a single date.
  if (repetition.cron.includes(':')) {
    return `${cronHeader}: ${expected('a cron expression such as 0 8 * * *').error({ input: repetition.cron })}`;
  }
  const ranges = (repetition.cron.split(/\s+/)[6] ?? '').split(',').filter((item) => /\D/.test(item)).length;
  if (ranges > maxYearRanges)
    return `${cronHeader}: expected at most ${maxYearRanges} ranges of years, found ${ranges}`;
  const zoneProblem = timezoneProblem(repetition.timezone);
  if (zoneProblem !== undefined) return `${timezoneHeader}: ${zoneProblem}`;
  try {
    if (Number.isFinite(nextRunMs(repetition, Date.now()))) return undefined;
    return `${cronHeader}: this time never comes`;
  } catch (error) {
    // The library's message begins with the name of its class, and ends with a full stop.
    return `${cronHeader}: ${String(error).replace(/^.*?CronPattern: |\.$/g, '')}`;
  }
}

/**
 * Other names of three letters mean several zones, or a fixed offset that few expect: `Intl` reads BST as Bangladesh's
 * zone.
 */
const clearAbbreviations = /^(?:UTC|UCT|GMT|WET|CET|MET|EET|HST|JST|PRC|ROC|ROK)$/i;

function timezoneProblem(input: string): string | undefined {
  const problem = expected('a name such as Europe/Berlin').error({ input });
  if (/^[a-z]{3}$/i.test(input) && !clearAbbreviations.test(input)) return `${problem}; abbreviations are ambiguous`;
  try {
    Intl.DateTimeFormat('en', { timeZone: input });
    return undefined;
  } catch {
    return problem;
  }
}

/**
 * Returns the error message for the first header about delivery whose value no node understands; undefined if there is
 * none.
 */
export function deliveryProblem(headers: Headers): string | undefined {
  for (const [name, { isValid, expects }] of Object.entries(forms)) {
    const input = headers[name];
    if (input !== undefined && !isValid(input.trim())) return `${name}: ${expected(expects).error({ input })}`;
  }
  return repetitionProblem(headers);
}

/** Returns when and how urgently a message is delivered. `deliverAtMs` is 0 if it is delivered immediately. */
export function deliveryOf(
  headers: Headers,
  publishedMs: number,
): { readonly priority: 0 | 1 | 2; readonly deliverAtMs: number } {
  const delay = headers[delayHeader]?.trim() ?? '';
  const delayMs = milliseconds.test(delay) ? Number(delay) : 0;
  const delayedUntilMs = delayMs > 0 ? publishedMs + delayMs : 0;
  const priority = priorities.get(headers[priorityHeader]?.trim().toLowerCase() ?? '') ?? 1;
  const atMs = Math.min(storedTimeMs(headers[deliverAtHeader]?.trim() ?? ''), latestStoredMs);
  return { priority, deliverAtMs: Math.max(atMs, delayedUntilMs) };
}

/** Headers of a dead letter. These headers say where the message comes from and why it failed. */
export const deadLetterHeaders = {
  group: 'grapevine-dead-group',
  /** Id of the message that failed. */
  id: 'grapevine-dead-id',
  topic: 'grapevine-dead-topic',
  reason: 'grapevine-dead-reason',
  attempts: 'grapevine-dead-attempts',
} as const;
/**
 * Only in dead letters of the bridge's incoming routes: the stream and the position at which the other system has the
 * message.
 */
export const deadOriginHeader = 'grapevine-dead-origin';

/** Returns the failed attempts of a dead letter; 0 for an invalid header, which any publisher to its topic can set. */
export function deadAttemptsIn(headers: Headers): number {
  const text = headers[deadLetterHeaders.attempts] ?? '';
  return /^\d{1,9}$/.test(text) ? Number(text) : 0;
}

const deadLetterSuffix = '.dead';

/**
 * Messages of a group that failed for good are copied to this topic. A hash replaces the end of names that would be too
 * long for a topic.
 */
export function deadLetterTopic(group: string): string {
  if (group.length + deadLetterSuffix.length <= longestTopicName) return group + deadLetterSuffix;
  const end = `-${nameHash(group).toString(16).padStart(8, '0')}${deadLetterSuffix}`;
  return group.slice(0, longestTopicName - end.length) + end;
}

export function isDeadLetterTopic(topic: string): boolean {
  return topic.endsWith(deadLetterSuffix);
}

/**
 * Returns the topic and the headers with which a dead letter of a group is published again: the topic and headers of
 * the original, without what was added when it failed. The copy has no key.
 */
export function redrivenCopy(
  group: string,
  letter: { readonly author: string; readonly key?: string | null | undefined; readonly headers: Headers },
): { readonly topic: string; readonly headers: Headers } {
  const { key, headers } = letter;
  const about: readonly string[] = Object.values(deadLetterHeaders);
  return {
    topic: headers[deadLetterHeaders.topic] ?? group,
    headers: {
      ...Object.fromEntries(Object.entries(headers).filter(([name]) => !about.includes(name))),
      [jobAuthorHeader]: jobAuthorOf(letter),
      // Other groups that read the topic have processed the original.
      [groupHeader]: group,
      ...(key == null ? {} : { [jobKeyHeader]: key }),
    },
  };
}
