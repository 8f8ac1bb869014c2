/** Each function uses one feature of a cluster, on a topic of its own, and throws unless the result is right. */
import assert from 'node:assert/strict';
import { createClient, type Interceptor } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { Messages } from '@grapevine/bff-service/generated/grapevine/v1/messages_pb.ts';
import { Outcome, Queues, SettlementResult } from '@grapevine/bff-service/generated/grapevine/v1/queues_pb.ts';
import { connect, type Grapevine, JobPostponed } from '@grapevine/client/connect.ts';
import { z } from 'zod';
import { until } from '../../../fixtures/until.ts';
import { tokenOf, verdictOn } from '../../auth/revocation/credentials.ts';
import { errorOf, MobileClient, request, WebClient } from '../../clients.ts';
import { webSocketOf } from '../../messaging/subscriptions/subscribers.ts';
import type { NodeApi } from '../../node-api.ts';

export interface Target {
  readonly gateway: string;
  /** Has all scopes. */
  readonly token: string;
  readonly nodes: readonly NodeApi[];
}

const headers = { shop: 'north' };
const body = 'Grüße 🍇';

/** The gateway notices only with a health check that a BFF is back. */
export async function untilBffsRespond({ gateway, token }: Target): Promise<void> {
  for (const [path, json] of [
    ['web/graphql', { query: '{ topics(first: 1) { edges { cursor } } }' }],
    ['mobile/v1/topics', undefined],
    ['grapevine.v1.Messages/List', { topic: 'steady' }],
  ] as const) {
    await until(`${path} responds`, async () => (await request(`${gateway}/${path}`, { token, json })).status === 200);
  }
}

/** Publishes through REST and GraphQL, repeats each publish through the other API, and reads there. */
export async function publishAndRead({ gateway, token }: Target, topic: string): Promise<void> {
  const [rest, graphql] = [new MobileClient(gateway, token), new WebClient(gateway, token)];
  for (const [key, first, second] of [
    ['rest', rest, graphql],
    ['graphql', graphql, rest],
  ] as const) {
    const draft = { topic, body, key, headers, idempotencyKey: `${topic}/${key}`, acks: 3, timeoutMs: 20_000 };
    const { id, heldBy } = await first.publish(draft);
    assert.equal(heldBy, 3);
    assert.equal((await second.publish(draft)).id, id);
    assert.deepEqual(await second.message(id), { id, body, author: 'operator', key, headers });
  }
  for (const path of [`topics/${encodeURIComponent(topic)}/messages`, `topics/${encodeURIComponent(topic)}/state`]) {
    const page = await request(`${gateway}/mobile/v1/${path}`, { token });
    assert.equal(z.object({ items: z.array(z.unknown()) }).parse(page.body).items.length, 2, path);
  }
}

/** Publishes at every node, and erases at another one. */
export async function replicateAndErase({ gateway, token, nodes }: Target, topic: string): Promise<void> {
  const ids: string[] = [];
  for (const node of nodes) {
    const { results } = await node.publish({ messages: [{ topic, body, key: node.name, headers }] });
    ids.push(...results.map(({ id }) => id));
  }
  for (const node of nodes)
    await until(`${node.name} has all`, async () => (await node.topic(topic)).length === ids.length);
  const [first = '', ...others] = ids;
  assert.equal((await request(`${gateway}/mobile/v1/messages/${first}`, { method: 'DELETE', token })).status, 204);
  await nodes[0]?.erase(others);
  for (const node of nodes) await until(`${node.name} erases`, async () => (await node.topic(topic)).length === 0);
}

/** Subscribes, publishes a batch, and reads pages, the state and a proof. */
export async function useLibrary(grapevine: Grapevine, topic: string): Promise<void> {
  // The library of 0.2.0 does not tell when a subscription has started.
  const subscription = grapevine.subscribe(topic, { since: (await grapevine.messages(topic)).consistencyToken });
  const results = await grapevine.publishAll([1, 2, 3].map((n) => ({ topic, body: { n }, key: `${n % 2}`, headers })));
  const ids = results.map(({ id, error }) => id ?? assert.fail(error));
  const received = [];
  for await (const message of subscription) if (received.push(message) === ids.length) break;
  const page = await grapevine.messages(topic, { first: 2 });
  const next = await grapevine.messages(topic, { first: 2, after: page.endCursor ?? '' });
  for (const messages of [received, [...page.messages, ...next.messages]]) {
    assert.deepEqual(
      messages.map((message) => [message.id, message.body, message.headers]),
      ids.map((id, i) => [id, { n: i + 1 }, headers]),
    );
  }
  assert.deepEqual((await grapevine.state(topic)).messages.get('1')?.body, { n: 3 });
  assert.partialDeepStrictEqual(await grapevine.proof(ids[0] ?? ''), { id: ids[0] });
}

/** Joins a topic, and sends a signal to it. */
export async function tryPresence(grapevine: Grapevine, topic: string): Promise<void> {
  const presence = await grapevine.presence(topic, { state: body });
  const signals = grapevine.signals(topic);
  await signals.ready;
  await grapevine.signal(topic, body);
  assert.deepEqual([presence.members[0]?.state, (await signals.next()).value?.body], [body, body]);
  presence.leave();
  await signals.return();
}

/** Subscribes with graphql-ws, as a browser does. */
export async function useWebSocket({ gateway, token }: Target, topic: string): Promise<void> {
  const web = new WebClient(gateway, token);
  const schema = z.object({ messages: z.object({ consistencyToken: z.string() }) });
  const query = 'query ($topic: String!) { messages(topic: $topic) { consistencyToken } }';
  const since = (await web.query(schema, query, { topic })).messages.consistencyToken;
  const socket = webSocketOf({ gateway, tokens: { web: token } });
  try {
    const results = socket.subscribe({ topic, since });
    for (const key of ['first', 'second']) {
      const [{ id }, { value }] = await Promise.all([web.publish({ topic, body, key }), results.next()]);
      assert.partialDeepStrictEqual(value, { data: { messageAdded: { message: { id } } } });
    }
    await results.return?.();
  } finally {
    socket.dispose();
  }
}

/** Works on an ordered queue whose second job fails until it becomes a dead letter. */
export async function workOnQueue(grapevine: Grapevine, topic: string): Promise<void> {
  const queue = grapevine.queue(topic);
  await queue.define({ ordered: true, maxAttempts: 1 });
  for (const job of ['first', 'bad', 'last']) await grapevine.publish(topic, job, { key: 'one', acks: 3 });
  const done = new AbortController();
  const jobs: unknown[] = [];
  const handle = (job: { readonly body: unknown }): void => {
    jobs.push(job.body);
    if (job.body === 'bad') throw new Error('a bad job');
    if (job.body === 'last') done.abort();
  };
  await queue.work(handle, { signal: done.signal });
  assert.deepEqual(jobs, ['first', 'bad', 'last']);
  await until('the queue is empty, and has one dead letter', async () => {
    const { depth, deadLetters } = await queue.inspect();
    return depth === 0 && deadLetters === 1;
  });
}

/** Publishes and erases as an end user, who is then banned. */
export async function postAndRevoke({ gateway, token }: Target, dataDir: string, topic: string): Promise<void> {
  using resources = new DisposableStack();
  const clientWith = (token: string) => resources.adopt(connect({ url: gateway, token }), (one) => one.close());
  const subject = topic.replaceAll('/', '-');
  const userToken = await tokenOf(dataDir, subject, { scope: 'messages:read messages:post' });
  const user = clientWith(userToken);
  const { id } = await user.publish(topic, body, { key: 'k', acks: 3 });
  assert.equal((await user.message(id))?.key, `~${subject}~k`);
  await user.erase(id);
  await clientWith(token).revoke({ subject });
  await until('the token is revoked', async () => (await verdictOn(gateway, userToken)) === 'REVOKED', 60_000);
}

/** Defines a group with a filter and limits, and publishes until it is full. */
export async function limitGroup({ gateway, token }: Target, grapevine: Grapevine, topic: string): Promise<void> {
  const queue = grapevine.queue(topic);
  const settings = { topics: [topic], filter: { key: 'eu' }, rateLimit: { jobs: 5, perMs: 1_000 }, maxDepth: 1 };
  await queue.define(settings);
  await queue.define({ maxAttempts: 7 });
  assert.partialDeepStrictEqual(await queue.inspect(), { ...settings, paused: false });
  const url = `${gateway}/mobile/v1/topics/${encodeURIComponent(topic)}/messages`;
  const refused = await until('the queue is full', async () => {
    const response = await request(url, { token, json: { body, key: 'eu' } });
    return response.status !== 201 && response;
  });
  assert.equal(errorOf(refused)?.code, 'QUEUE_FULL');
}

/** Cancels one job. Another one is postponed, which uses no attempt, and then reports its progress and a result. */
export async function controlJobs(grapevine: Grapevine, topic: string): Promise<void> {
  const queue = grapevine.queue(topic);
  await queue.define({ maxAttempts: 1 });
  assert.equal(await (await queue.add('cancelled', { acks: 3 })).cancel(), true);
  const job = await queue.add('postponed', { acks: 3 });
  const done = new AbortController();
  const ran: unknown[] = [];
  const working = queue.work(
    async ({ body, progress }) => {
      if (ran.push(body) === 1) throw new JobPostponed('closed', 10);
      await progress(0.5);
      return 'finished';
    },
    { signal: done.signal },
  );
  const result = await job.result().finally(() => done.abort());
  await working;
  assert.deepEqual([result, ran], ['finished', ['postponed', 'postponed']]);
}

/** Subscribes, publishes, reads, and leases and settles a job. */
export async function useGrpc({ gateway, token }: Target, topic: string): Promise<void> {
  using resources = new DisposableStack();
  const sessionManager = resources.adopt(new Http2SessionManager(gateway), (sessions) => sessions.abort());
  const authorize: Interceptor = (next) => (call) => {
    call.header.set('authorization', `Bearer ${token}`);
    return next(call);
  };
  const transport = createGrpcTransport({ baseUrl: gateway, interceptors: [authorize], sessionManager });
  const [messages, queues] = [createClient(Messages, transport), createClient(Queues, transport)];
  await queues.define({ group: topic, topics: [topic] });
  const draft = { topic, body, key: 'grpc', headers };
  let expected = {};
  for await (const { message } of messages.subscribe({ topic })) {
    if (message !== undefined) {
      assert.partialDeepStrictEqual(message, expected);
      break;
    }
    // The first response has only a token, and shows that the subscription is open.
    if ('id' in expected) continue;
    const { published } = await messages.publish({ message: draft, acks: 3 });
    assert.ok(published !== undefined);
    expected = { ...draft, id: published.id };
    const page = await messages.list({ topic, consistencyToken: published.consistencyToken });
    assert.partialDeepStrictEqual(page.messages, [expected]);
  }
  const job = await until('a job', async () => (await queues.lease({ group: topic, count: 1, waitMs: 1_000 })).jobs[0]);
  assert.partialDeepStrictEqual(job.message, expected);
  const settlements = [{ receipt: job.receipt, outcome: Outcome.DONE }];
  assert.deepEqual((await queues.settle({ group: topic, settlements })).results, [SettlementResult.SETTLED]);
}
