/** The messages that all stacks get. */
import { readFileSync } from 'node:fs';
import { z } from 'zod';
import { until } from '../../fixtures/until.ts';
import { bearerToken } from '../proxies/bearers.ts';
import { messagesPath } from '../publish-path/requests.ts';
import type { Stack } from '../publish-path/stack.ts';

/** How messages lie in the log. A node stores each batch as one segment. */
export interface Layout {
  readonly name: string;
  /** The topic of each message of a batch. */
  readonly batch: readonly string[];
}

/** Where a page ends. */
export interface PageEnd {
  readonly topic: string;
  readonly before: string;
}

export const pageSize = 50;
export const rooms = Array.from({ length: 20 }, (_, i) => `rooms/${i}`);

const erased = 'erased';
export const retention = [{ topics: erased, maxAgeSeconds: 1 }];

export const layouts: readonly Layout[] = [
  { name: 'published in batches', batch: Array(100).fill('orders') },
  { name: 'interleaved with messages of 20 rooms', batch: rooms },
  { name: 'among erased ones', batch: Array(50).fill(['kept', erased]).flat() },
];

/** The topics of the layouts that users may read. */
export const readTopics = ['orders', 'rooms/*', 'kept'];

/** Messages of one layout: more than a node caches, and more pages than the caches of responses hold. */
const messages = 15_000;
const bodyLength = 200;
const authors = 7;
/** Real sentences, because the time and the gain of compression depend on the text. */
const prose = readFileSync(new URL('../../../ARCHITECTURE.md', import.meta.url), 'utf8').replaceAll(/[^!-~]+/g, ' ');
/** A prime, so that its multiples scatter over a list of any length. */
const stride = 7_919;

/** Publishes the messages of a layout. Returns their full pages, in an order in which neighbours are far apart. */
export async function publishHistory(stack: Stack, { batch }: Layout): Promise<PageEnd[]> {
  const kept = batch.filter((topic) => topic !== erased);
  for (let number = 0; number < messages / kept.length; number++) await publishBatch(stack, batch, number);
  const ends: PageEnd[] = [];
  for (const topic of new Set(kept)) {
    ends.push(...(await cursorsOf(stack, topic)).slice(pageSize).map((before) => ({ topic, before })));
  }
  return ends.flatMap((_, i) => ends[(i * stride) % ends.length] ?? []);
}

export async function publishBatch(stack: Stack, topics: readonly string[], number: number): Promise<void> {
  const items = topics.map((topic, i) => ({
    topic,
    body: bodyOf(number * topics.length + i),
    idempotencyKey: crypto.randomUUID(),
  }));
  await call(stack, '/mobile/v1/outbox?acks=3', { items }, `author-${number % authors}`);
}

export function bodyOf(number: number): string {
  const start = (number * stride) % (prose.length - bodyLength);
  return prose.slice(start, start + bodyLength);
}

const cursorsDocument = `query ($topic: String!, $before: String) {
  messages(topic: $topic, last: 100, before: $before) { edges { cursor } }
}`;
const cursorsSchema = z.object({
  data: z.object({ messages: z.object({ edges: z.array(z.object({ cursor: z.string() })) }) }),
});

/** Returns the cursors of all messages, oldest first. */
export async function cursorsOf(stack: Stack, topic: string): Promise<string[]> {
  for (const cursors: string[] = []; ;) {
    const request = { query: cursorsDocument, variables: { topic, before: cursors[0] } };
    const { edges } = cursorsSchema.parse(await call(stack, '/web/graphql', request)).data.messages;
    if (edges.length === 0) return cursors;
    cursors.unshift(...edges.map(({ cursor }) => cursor));
  }
}

const itemsSchema = z.object({ items: z.array(z.unknown()) });
const erasureMs = 120_000;

/** Waits for retention. Nodes respond in turns, so it asks several times. */
export async function untilErased(stack: Stack): Promise<void> {
  const isErased = async () => itemsSchema.parse(await call(stack, messagesPath(erased))).items.length === 0;
  const isErasedAtAll = async () => (await Promise.all(Array.from({ length: 10 }, isErased))).every(Boolean);
  await until('the erasure of the neighbours', isErasedAtAll, erasureMs);
}

function authorization({ tokenKey }: Stack, caller = 'reader'): string {
  return `Bearer ${bearerToken(caller, 'messages:read messages:write', tokenKey)}`;
}

export async function call(stack: Stack, path: string, body?: object, caller?: string): Promise<unknown> {
  const headers = { authorization: authorization(stack, caller), 'content-type': 'application/json' };
  const sent = body && { method: 'POST', body: JSON.stringify(body) };
  const response = await fetch(`http://127.0.0.1:${stack.port}${path}`, { headers, ...sent });
  if (!response.ok) throw new Error(`${path} returned ${response.status}: ${await response.text()}`);
  return response.json();
}
