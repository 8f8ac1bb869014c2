import type { Api } from '@grapevine/client/transport/api.ts';
import { topicPathSegment } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { z } from 'zod';
import { type Check, codeOf, notChecked, nothingToCheck, reasonOf } from './check.ts';
import { convergenceMs, retryForMs } from './check-roots.ts';
import { keyIn, maxRemembered, type Published } from './published.ts';
import { waitUntil } from './wait-until.ts';

/** The largest page that the API returns. */
const pageSize = 100;
/** Time for a message to reach the node that is asked for it, before the load, in milliseconds. */
const firstReadMs = 15_000;
/** Number of messages that a failed check lists. */
const maxNamed = 3;
/**
 * A request for this path fails if retention has removed anything. The token in `since` stands for the beginning of all
 * logs.
 */
const expiryPath = '/mobile/v1/sync?since=AQAA&failIfExpired=true&limit=1';

const itemSchema = z.object({ body: z.string().nullish(), headers: z.record(z.string(), z.string()).optional() });
const pageSchema = z.object({ items: z.array(itemSchema), next: z.string().nullable() });
const names = { lost: 'no acknowledged message is lost', doubled: 'no message is duplicated' };

export interface ReadBack {
  readonly api: Api;
  readonly published: Published;
  /** Other messages in the topics are not this run's. */
  readonly keyPrefix: string;
  /** What `whyUnreadable` has found before the load. */
  readonly obstacle?: string | undefined;
  /** The result of comparing the roots. */
  readonly roots: Check;
  /** How long to wait for a page, and for messages that are on their way between nodes, in milliseconds. */
  readonly deadlineMs?: number;
}

interface Findings {
  readonly read: number;
  readonly lost: readonly string[];
  readonly doubled: readonly string[];
}

/** Reads back every topic that the run wrote to, and checks that no acknowledged message is missing or duplicated. */
export async function checkMessages(readBack: ReadBack): Promise<Check[]> {
  const { published, roots, obstacle, deadlineMs = convergenceMs } = readBack;
  if (obstacle !== undefined) return Object.values(names).map((name) => notChecked(name, obstacle));
  if (published.count === 0) return Object.values(names).map((name) => nothingToCheck(name, 'the mix has no messages'));
  const byTopic = new Map<string, Findings>();
  const readUnsettled = async (): Promise<boolean> => {
    for (const [topic, keys] of published.topics()) {
      if (!isSound(byTopic.get(topic))) byTopic.set(topic, await readTopic(readBack, topic, keys));
    }
    return byTopic.values().every(isSound);
  };
  try {
    // If the roots could not be compared, the node that responds may just be behind, so the read is repeated.
    await waitUntil(readUnsettled, roots.isOptional ? deadlineMs : 0);
  } catch (error) {
    return Object.values(names).map((name) => notChecked(name, `cannot read the messages back: ${reasonOf(error)}`));
  }
  const all = [...byTopic.values()];
  const read = all.reduce((sum, findings) => sum + findings.read, 0);
  const lost = all.flatMap((findings) => findings.lost);
  const doubled = all.flatMap((findings) => findings.doubled);
  const unwatched = published.unwatched === 0 ? '' : `; ${published.unwatched} more were not recorded`;
  const there = `${published.count - lost.length} of ${published.count} are there`;
  const mayBeElsewhere = lost.length > 0 && roots.passed !== true && !roots.isOptional;
  const doubt = mayBeElsewhere
    ? 'other nodes may have the rest, because the roots were not found equal'
    : await whyErased(readBack, byTopic);
  return [
    doubt !== undefined
      ? notChecked(names.lost, `${there}; ${doubt}`)
      : { name: names.lost, passed: lost.length === 0, found: `${there}${named(lost, 'lost')}${unwatched}` },
    { name: names.doubled, passed: doubled.length === 0, found: `${read} read${named(doubled, 'twice')}` },
  ];
}

/**
 * Says why the topics that have their first messages cannot be read back; undefined if they can. For a token without
 * the scope, a topic is empty, which after the load would look like the loss of all its messages.
 */
export async function whyUnreadable(
  api: Api,
  published: Published,
  deadlineMs = firstReadMs,
): Promise<string | undefined> {
  for (const [topic] of published.topics()) {
    const hasMessages = async () => (await readPage(api, pathOf(topic, 1), retryForMs)).items.length > 0;
    try {
      if (!(await waitUntil(hasMessages, deadlineMs))) {
        return `${topic} was empty after its first publish; does the token have messages:read for it?`;
      }
    } catch (error) {
      return `cannot read ${topic}: ${reasonOf(error)}`;
    }
  }
  return undefined;
}

/**
 * Explains the missing messages if every topic with missing messages has erased its first message; otherwise undefined.
 */
async function whyErased(
  { api, published }: ReadBack,
  byTopic: ReadonlyMap<string, Findings>,
): Promise<string | undefined> {
  const failureOf = (path: string) => api.call({ method: 'GET', path }, { retryForMs }).then(() => undefined, codeOf);
  const topics = [...byTopic].filter(([, { lost }]) => lost.length > 0).map(([topic]) => topic);
  for (const topic of topics) {
    const code = await failureOf(`/mobile/v1/messages/${published.firstIds.get(topic)}`);
    // A pruned message gets `NOT_FOUND`. So does an erased message, if the caller may not read all topics.
    const hasExpired = code === 'NOT_FOUND' && (await failureOf(expiryPath)) === 'HISTORY_EXPIRED';
    if (code !== 'ERASED' && !hasExpired) return undefined;
  }
  return topics[0] && `messages of ${topics[0]} were erased. Its retention must keep them until the run has ended`;
}

function pathOf(topic: string, limit: number): string {
  return `/mobile/v1/topics/${topicPathSegment(topic)}/messages?limit=${limit}`;
}

async function readPage(api: Api, path: string, retryMs: number): Promise<z.infer<typeof pageSchema>> {
  return pageSchema.parse(await api.call({ method: 'GET', path }, { retryForMs: retryMs }));
}

function isSound(findings: Findings | undefined): boolean {
  return findings?.lost.length === 0 && findings.doubled.length === 0;
}

async function readTopic(readBack: ReadBack, topic: string, keys: ReadonlySet<string>): Promise<Findings> {
  const { api, keyPrefix, deadlineMs = retryForMs } = readBack;
  const first = pathOf(topic, pageSize);
  const present = new Set<string>();
  const doubled: string[] = [];
  let read = 0;
  for (let path: string | undefined = first; path !== undefined;) {
    const { items, next } = await readPage(api, path, deadlineMs);
    for (const { body, headers } of items) {
      const key = keyIn(body, headers);
      if (!key.startsWith(keyPrefix)) continue;
      read++;
      if (present.has(key)) doubled.push(key);
      else if (keys.has(key) || present.size < maxRemembered) present.add(key);
    }
    path = next === null ? undefined : `${first}&after=${encodeURIComponent(next)}`;
  }
  return { read, doubled, lost: [...keys.difference(present)] };
}

function named(keys: readonly string[], what: string): string {
  if (keys.length === 0) return '';
  return `; ${keys.length} ${what}: ${keys.slice(0, maxNamed).join(', ')}${keys.length > maxNamed ? ' …' : ''}`;
}
