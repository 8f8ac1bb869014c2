/** The rate limit and the depth limit of groups, through every API of a cluster with three nodes. */
import assert from 'node:assert/strict';
import { Readable } from 'node:stream';
import { after, before, test } from 'node:test';
import { Code, createClient } from '@connectrpc/connect';
import { createGrpcTransport, Http2SessionManager } from '@connectrpc/connect-node';
import { Messages } from '@grapevine/bff-service/generated/grapevine/v1/messages_pb.ts';
import { connect, type Grapevine, JobRejected } from '@grapevine/client/connect.ts';
import { memoryStorage } from '@grapevine/client/publishing/memory-storage.fixture.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { errorOf, request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let client: Grapevine;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 3, single: true }), stopCluster);
  client = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) => one.close());
});

const call = (path, json, options = {}) =>
  request(cluster.gateway + path, { token: cluster.tokens.operator, json, ...options });
const publish = (topic, headers = {}) => call(`/mobile/v1/topics/${topic}/messages`, { body: 'job' }, { headers });
const codesOf = async (messages) =>
  (await client.publishAll(messages, { acks: 3 })).map(({ error }) => error?.code ?? 'ok');

/** Defines a group, and waits until every node knows that. */
async function define(group, settings) {
  await client.queue(group).define(settings);
  const hasEqualRoots = async () => {
    const { body } = await call('/web/graphql', { query: '{ cluster { consistency { verdict } } }' });
    return body.data.cluster.consistency.verdict === 'equal';
  };
  await until('the nodes agree', hasEqualRoots);
}

async function refusals() {
  const metrics = await Promise.all(cluster.nodes.map(async ({ http }) => (await fetch(`${http}/metrics`)).text()));
  return metrics.reduce(
    (sum, text) => sum + Number(/^grapevine_queue_refused_messages_total\S* (\d+)/m.exec(text)[1]),
    0,
  );
}

async function fill(group) {
  await define(group, { maxDepth: 1 });
  await client.publish(group, 'first', { acks: 3, idempotencyKey: `${group}-first` });
}

test('workers share the rate limit of their group, which every API shows and ends', async () => {
  const rateLimit = { jobs: 2, perMs: 3_600_000 };
  const query =
    'mutation($r: RateLimitInput) { defineQueueGroup(name: "mails", rateLimit: $r) { rateLimit { jobs perMs } } }';
  const defined = await call('/web/graphql', { query, variables: { r: rateLimit } });
  assert.deepEqual(defined.body.data.defineQueueGroup, { rateLimit });
  await codesOf(['a', 'b', 'c'].map((body) => ({ topic: 'mails', body })));
  const lease = async () => (await call('/grapevine.v1.Queues/Lease', { group: 'mails', count: 9 })).body.jobs.length;
  assert.deepEqual([await lease(), await lease()], [2, 0]);
  const { body } = await call('/mobile/v1/queues/mails');
  assert.deepEqual([body.rateLimit, body.unsettled[2].why], [rateLimit, 'rate-limit']);
  assert.deepEqual((await client.queue('mails').inspect()).rateLimit, rateLimit);
  await client.queue('mails').define({ rateLimit: null });
  assert.equal(await lease(), 1);
});

test('inspect returns every setting of a group', async () => {
  const queue = client.queue('settings');
  const settings = {
    topics: ['settings/a'],
    filter: { key: 'eu', headers: { kind: 'order' } },
    ordered: true,
    orderAcrossAuthors: true,
    maxAttempts: 7,
    maxInFlight: 8,
    rateLimit: { jobs: 2, perMs: 1_000 },
    maxDepth: 9,
    leaseMs: 4_000,
    keepResults: true,
    paused: true,
  };
  await queue.define(settings);
  assert.deepEqual(await queue.inspect(), { ...settings, depth: 0, oldest: undefined, retrying: 0, deadLetters: 0 });
});

test('publishAll keeps the order of several requests, and lets no job overtake a refused one', async () => {
  await define('many', { maxDepth: 120 });
  const bodies = Array.from({ length: 250 }, (_, i) => `${i}`);
  const codes = await codesOf(bodies.map((body) => ({ topic: 'many', body })));
  const stored = codes.indexOf('QUEUE_FULL');
  assert.ok(stored > 100);
  assert.deepEqual(codes.slice(stored), Array(250 - stored).fill('QUEUE_FULL'));
  const { messages } = await client.messages('many', { last: 100 });
  assert.deepEqual(
    messages.map(({ body }) => body),
    bodies.slice(stored - 100, stored),
  );
});

test('a full group refuses only its own new jobs, each by itself', async () => {
  await define('eu', { topics: ['orders'], filter: { key: 'eu' }, maxDepth: 2 });
  const order = (idempotencyKey, more) => ({ topic: 'orders', body: 'x', key: 'eu', idempotencyKey, ...more });
  assert.deepEqual(await codesOf([order('a'), order('b'), order('c')]), ['ok', 'ok', 'QUEUE_FULL']);
  const others = [{ key: 'us' }, { topic: 'news' }, { headers: { 'grapevine-group': 'audit' } }];
  assert.deepEqual(await codesOf([...others.map((more, i) => order(`other-${i}`, more)), order('d'), order('a')]), [
    ...Array(3).fill('ok'),
    'QUEUE_FULL',
    'ok',
  ]);
  await define('eu', { maxDepth: null });
  assert.deepEqual(await codesOf([order('d')]), ['ok']);
});

test('a message that the filter of a full group skips does not overtake a job of its topic', async () => {
  await define('review', { topics: ['drafts'], filter: { headers: { review: 'yes' } }, maxDepth: 1 });
  const job = { key: 'k', headers: { review: 'yes' } };
  await client.publish('drafts', 'first', { ...job, acks: 3 });
  const storage = memoryStorage();
  const offline = client.outbox({ storage });
  offline.close();
  await offline.publish('drafts', 'second', job);
  await offline.publish('drafts', 'third', { key: 'k' });
  await offline.publish('notes', 'another topic');

  const outbox = client.outbox({ storage });
  await until('the other topic is sent', async () => (await outbox.waiting()).every(({ topic }) => topic === 'drafts'));
  await define('review', { maxDepth: null });
  await outbox.flushed();
  const { messages } = await client.messages('drafts');
  assert.deepEqual(
    messages.map(({ body }) => body),
    ['first', 'second', 'third'],
  );
});

test('messages that are published in order do not overtake one that has no room', async () => {
  await fill('created');
  const messages = ['paid', 'created', 'paid'].map((topic, i) => ({ topic, key: 'k', body: i }));
  const results = await client.publishAll(messages, { inOrder: true });
  assert.deepEqual(
    results.map(({ error }) => error?.code),
    [undefined, 'QUEUE_FULL', 'QUEUE_FULL'],
  );
  assert.equal((await client.messages('paid')).messages.length, 1);
});

test('REST and GraphQL say when to retry, and the gateway counts no failure', async () => {
  await fill('rest');
  const before = await refusals();
  for (let i = 0; i < 40; i++) {
    const response = await publish('rest', i % 2 === 0 ? {} : { 'idempotency-key': `rest-${i}` });
    assert.deepEqual([response.status, errorOf(response).code], [503, 'QUEUE_FULL']);
    assert.equal(response.headers.get('retry-after'), '1');
  }
  assert.equal((await refusals()) - before, 40, 'no other node was tried');
  assert.equal((await publish('rest', { 'idempotency-key': 'rest-first' })).status, 201);
  assert.equal((await publish('news')).status, 201);
  const query = 'mutation { publish(input: { topic: "rest", body: "job" }) { heldBy } }';
  const { extensions } = (await call('/web/graphql', { query })).body.errors[0];
  assert.deepEqual(extensions, { code: 'QUEUE_FULL', retryable: true, retryAfter: 1 });
  const metrics = await (await fetch(`${cluster.admin}/metrics`)).text();
  assert.match(metrics, /request_seconds_count\{[^}]*route="mobile[^}]*status="4xx"[^}]*\} 40\n/);
  assert.doesNotMatch(metrics, /route="mobile[^}]*status="5xx"/);
});

test('gRPC reports an exhausted resource, in a stream for each message', async () => {
  await fill('rpc');
  using stack = new DisposableStack();
  const sessionManager = stack.adopt(new Http2SessionManager(cluster.gateway), (one) => one.abort());
  const messages = createClient(Messages, createGrpcTransport({ baseUrl: cluster.gateway, sessionManager }));
  const options = { headers: { authorization: `Bearer ${cluster.tokens.operator}` } };
  const to = (topic) => ({ message: { topic, body: 'job' } });
  await assert.rejects(messages.publish(to('rpc'), options), { code: Code.ResourceExhausted });
  const requests = Readable.from(['news', 'rpc', 'news', 'rpc', 'news'].map(to));
  const results = await Array.fromAsync(messages.publishStream(requests, options), ({ result }) => result.value.code);
  assert.deepEqual(results, [undefined, 'QUEUE_FULL', undefined, 'QUEUE_FULL', undefined]);
});

test('the library publishes once a worker has made room, and dead letters return to a full group', async () => {
  await fill('slow');
  assert.equal((await publish('slow')).status, 503);
  const waiting = client.publish('slow', 'second', { acks: 3 });
  const stop = new AbortController();
  const reject = () => {
    stop.abort();
    throw new JobRejected('no');
  };
  await client.queue('slow').work(reject, { signal: stop.signal });
  await waiting;
  assert.equal((await call('/mobile/v1/queues/slow/redrive', undefined, { method: 'POST' })).body.redriven, 1);
});
