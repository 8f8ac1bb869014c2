/**
 * The BFF of the usual stack: a REST and a GraphQL API for one Redis stream per topic. Argument: port of the Redis
 * primary.
 */
import { EventEmitter, on } from 'node:events';
import express, { type RequestHandler } from 'express';
import type { GraphQLSchema } from 'graphql';
import { useServer as serveGraphQL } from 'graphql-ws/use/ws';
import { WebSocketServer } from 'ws';
import { z } from 'zod';
import { announce } from '../proxies/proxy-process.ts';
import { rival } from '../rivals.ts';

interface StreamItem {
  readonly id: string;
  readonly message: Readonly<Record<string, string>>;
}
interface RedisClient {
  connect(): Promise<unknown>;
  on(event: 'error', listener: (error: Error) => void): void;
  xAdd(key: string, id: '*', fields: Record<string, string>): Promise<string>;
  scriptLoad(script: string): Promise<string>;
  evalSha(sha: string, options: { readonly keys: string[]; readonly arguments: string[] }): Promise<string>;
  xRevRange(key: string, start: string, end: string, options: { readonly COUNT: number }): Promise<StreamItem[]>;
  xRange(key: string, start: string, end: string, options: { readonly COUNT: number }): Promise<StreamItem[]>;
  wait(replicas: number, timeoutMs: number): Promise<number>;
}
interface RedisPool {
  connect(): Promise<unknown>;
  on(event: 'error', listener: (error: Error) => void): void;
  execute<Result>(run: (client: RedisClient) => Promise<Result>): Promise<Result>;
}
const { createClient, createClientPool } = rival('redis') as {
  createClient(options: object): RedisClient;
  createClientPool(options: object, pool: object): RedisPool;
};
const { createYoga, createSchema } = rival('graphql-yoga') as {
  createYoga(options: object): RequestHandler;
  createSchema(options: object): GraphQLSchema;
};
const graphql = rival('graphql') as typeof import('graphql');

const compression = rival('compression') as () => RequestHandler;

const socket = { host: '127.0.0.1', port: Number(process.argv[2]) };
const client = createClient({ socket });
/** WAIT blocks its connection, so publishes that wait for replicas need their own. */
const waiting = createClientPool({ socket }, { minimum: 1, maximum: 64 });
for (const one of [client, waiting]) {
  one.on('error', (error) => console.error(error.message));
  await one.connect();
}

const waitMs = 5_000;
const topicSchema = z.string().regex(/^[\w.:/-]{1,200}$/);
const keySchema = z.string().min(1).max(200).optional();
const bodySchema = z.strictObject({ body: z.string().max(262_144) });
const outboxSchema = z.object({
  items: z.array(z.object({ topic: topicSchema, body: z.string(), idempotencyKey: keySchema })),
});
const overviewSchema = z.object({ positions: z.array(z.object({ topic: topicSchema, since: z.string() })).max(100) });
const publishQuerySchema = z.object({ acks: z.coerce.number().int().min(1).max(3).default(1) });
const pageQuerySchema = z.object({
  before: z.string().default('end'),
  limit: z.coerce.number().int().min(1).max(100).default(20),
});

/**
 * Appends a message unless its key was used in the last day, and returns its id. A script does both atomically and in
 * one round trip.
 */
const appendOnce = await client.scriptLoad(`
  local id = redis.call('GET', KEYS[2])
  if id then return id end
  id = redis.call('XADD', KEYS[1], '*', 'author', ARGV[1], 'body', ARGV[2])
  redis.call('SET', KEYS[2], id, 'EX', 86400)
  return id`);

interface Message {
  readonly topic: string;
  readonly author: string;
  readonly body: string;
  /** The idempotency key. */
  readonly key?: string | undefined;
}

function append(redis: RedisClient, { topic, author, body, key }: Message): Promise<string> {
  if (key === undefined) return redis.xAdd(topic, '*', { author, body });
  return redis.evalSha(appendOnce, { keys: [topic, `key ${author} ${key}`], arguments: [author, body] });
}

/** By topic. With one BFF, subscribers need no way through Redis, which saves this stack some work. */
const added = new EventEmitter().setMaxListeners(0);

async function publish(message: Message, acks: number): Promise<{ readonly id: string; readonly heldBy: number }> {
  if (acks === 1) return { id: await append(client, message), heldBy: 1 };
  return waiting.execute(async (own) => {
    const [id, replicas] = await Promise.all([append(own, message), own.wait(acks - 1, waitMs)]);
    return { id, heldBy: 1 + replicas };
  });
}

async function page(topic: string, before: string, limit: number): Promise<{ readonly id: string }[]> {
  const items = await client.xRevRange(topic, before === 'end' ? '+' : `(${before}`, '-', { COUNT: limit });
  return items.reverse().map((item) => messageOf(topic, item));
}

/** The messages after the id `since`: first the stored ones, and then new ones. */
async function* follow(topic: string, since: string): AsyncGenerator<{ readonly id: string }> {
  const live = on(added, topic);
  const stored = await client.xRange(topic, `(${since}`, '+', { COUNT: 1_000 });
  yield* stored.map((item) => messageOf(topic, item));
  const sent = new Set(stored.map(({ id }) => id));
  for await (const [message] of live) if (!sent.has(message.id)) yield message;
}

function messageOf(topic: string, { id, message }: StreamItem) {
  return { id, topic, ...message, createdAt: timeOf(id) };
}

/** The last message of a topic, and how many others have written since `since`, up to 99. */
async function overviewOf({ topic, since }: { readonly topic: string; readonly since: string }, reader: string) {
  const [[last], later] = await Promise.all([
    page(topic, 'end', 1),
    client.xRange(topic, `(${since}`, '+', { COUNT: 99 }),
  ]);
  const unread = later.filter(({ message }) => message['author'] !== reader).length;
  return { topic, last, unread, exact: later.length < 99 };
}

/** The first part of a stream's id is its time in milliseconds. */
function timeOf(id: string): string {
  return new Date(Number(id.split('-')[0])).toISOString();
}

/** It does not check for which topics a scope is, which saves this stack some work. */
function requireScope(...scopes: string[]): RequestHandler {
  return (request, response, next) => {
    if (scopes.some((scope) => request.get('x-scope')?.includes(scope))) next();
    else response.status(403).json({ error: 'forbidden' });
  };
}

const app = express();
app.disable('x-powered-by');
const compress = compression();
app.use((request, response, next) => (request.get('accept-encoding') ? compress(request, response, next) : next()));
app.post(
  '/mobile/v1/outbox',
  requireScope('messages:write', 'messages:post'),
  express.json(),
  async (request, response) => {
    const author = request.get('x-user') ?? '';
    const { items } = outboxSchema.parse(request.body);
    const store = async ({ topic, body, idempotencyKey: key }: (typeof items)[number]) => {
      const result = await publish({ topic, author, body, key }, 1);
      added.emit(topic, messageOf(topic, { id: result.id, message: { author, body } }));
      return result;
    };
    const results = await Promise.all(items.map(store));
    response.json({ results, token: results.at(-1)?.id });
  },
);
app.post('/mobile/v1/overview', requireScope('messages:read'), express.json(), async (request, response) => {
  const reader = request.get('x-user') ?? '';
  const { positions } = overviewSchema.parse(request.body);
  response.json({ items: await Promise.all(positions.map((position) => overviewOf(position, reader))) });
});
const path = '/mobile/v1/topics/:topic/messages';
app.post(
  path,
  requireScope('messages:write', 'messages:post'),
  express.json({ limit: '512kb' }),
  async (request, response) => {
    const topic = topicSchema.parse(request.params['topic']);
    const { acks } = publishQuerySchema.parse(request.query);
    const { body } = bodySchema.parse(request.body);
    const key = keySchema.parse(request.get('idempotency-key'));
    const result = await publish({ topic, author: request.get('x-user') ?? '', body, key }, acks);
    response.status(result.heldBy >= acks ? 201 : 202).json(result);
  },
);
app.get(path, requireScope('messages:read'), async (request, response) => {
  const topic = topicSchema.parse(request.query['topic'] ?? request.params['topic']);
  const { before, limit } = pageQuerySchema.parse(request.query);
  const items = await page(topic, before, limit);
  response.json({ items, token: items.at(-1)?.id });
});

const typeDefs = `
  scalar JSON
  type Query {
    messages(
      topic: String!, first: Int, after: String, last: Int, before: String, newestPerKey: Boolean, consistencyToken: String
    ): MessageConnection!
  }
  type Subscription {
    messageAdded(topics: [String!], filter: SelectionFilterInput, since: String, newestPerKey: Boolean): MessageAdded!
  }
  input SelectionFilterInput { author: String }
  type MessageAdded { message: Message! consistencyToken: String! }
  type Mutation { publish(input: PublishInput!): PublishPayload! }
  input PublishInput { topic: String! body: String! acks: Int }
  type PublishPayload { message: PublishedMessage! heldBy: Int! consistencyToken: String! }
  type PublishedMessage { id: ID! createdAt: String! }
  type MessageConnection { edges: [MessageEdge!]! pageInfo: PageInfo! consistencyToken: String! }
  type MessageEdge { cursor: String! node: Message! }
  type PageInfo { hasNextPage: Boolean! hasPreviousPage: Boolean! startCursor: String endCursor: String }
  type Message {
    id: ID! topic: String! author: String! body: String! createdAt: String! contentType: String key: String headers: JSON
  }
`;
interface PageArguments {
  readonly topic: string;
  readonly last: number;
  readonly before?: string;
}
interface SubscriptionArguments {
  readonly topics: readonly [string];
  readonly since: string;
}
interface PublishArguments {
  readonly input: { readonly topic: string; readonly body: string; readonly acks?: number };
}
const resolvers = {
  Query: {
    messages: async (_root: unknown, { topic, last, before = 'end' }: PageArguments) => {
      const edges = (await page(topicSchema.parse(topic), before, last)).map((node) => ({ cursor: node.id, node }));
      const [startCursor, endCursor] = [edges[0]?.cursor, edges.at(-1)?.cursor];
      const pageInfo = {
        hasNextPage: before !== 'end',
        hasPreviousPage: edges.length === last,
        startCursor,
        endCursor,
      };
      return { edges, pageInfo, consistencyToken: endCursor ?? '0-0' };
    },
  },
  Subscription: {
    messageAdded: {
      subscribe: (_root: unknown, { topics: [topic], since }: SubscriptionArguments) => follow(topic, since),
      resolve: (message: { readonly id: string }) => ({ message, consistencyToken: message.id }),
    },
  },
  Mutation: {
    publish: async (_root: unknown, { input }: PublishArguments, { req }: { readonly req: express.Request }) => {
      const message = { topic: topicSchema.parse(input.topic), author: req.get('x-user') ?? '', body: input.body };
      const { id, heldBy } = await publish(message, input.acks ?? 1);
      return { message: { id, createdAt: timeOf(id) }, heldBy, consistencyToken: id };
    },
  },
};
const schema = createSchema({ typeDefs, resolvers });
app.use('/web/graphql', createYoga({ schema, graphqlEndpoint: '/web/graphql', logging: false }));
const server = app.listen(0, '127.0.0.1');
// After the usual 5 s, it would close connections on which the gateway is sending a request.
server.keepAliveTimeout = 600_000;
// The schema belongs to the rivals' version of graphql.
serveGraphQL({ schema, validate: graphql.validate, subscribe: graphql.subscribe }, new WebSocketServer({ server }));
announce(server);
