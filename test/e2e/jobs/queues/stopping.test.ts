/** A worker that stops while it waits for jobs takes none with it. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { after, before, test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine } from '../../command.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let cluster: Cluster;
let dataDir: string;

before(async () => {
  dataDir = resources.use(await temporaryFolder()).path;
  // No lease ends during the tests.
  const environment = { GRAPEVINE_NODE__QUEUES__LEASE_MS: '600000' };
  cluster = resources.adopt(await startCluster({ dataDir, single: true, environment }), stopCluster);
});

const clientWith = (options) =>
  resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator, ...options }), (one) => one.close());
const call = (method, json, options) =>
  request(`${cluster.gateway}/grapevine.v1.Queues/${method}`, { token: cluster.tokens.operator, json, ...options });
const named = (id) => ({ headers: { 'grapevine-lease-request': id } });

async function attemptsIn(group, options) {
  const { body } = await call('Lease', { group, count: 10, waitMs: 20_000 }, options);
  return body.jobs.map(({ attempt }) => attempt);
}

test('a job that is on its way to a stopping worker goes to the next one, without losing an attempt', async () => {
  const stop = new AbortController();
  const slowNetwork = async (url, init) => {
    if (!url.endsWith('/Lease')) return await fetch(url, init);
    await (await fetch(url, { ...init, signal: undefined })).text();
    stop.abort();
    await once(init.signal, 'abort');
    throw init.signal.reason;
  };
  const queue = clientWith({ fetch: slowNetwork }).queue('invoices');
  await queue.add('order-17');
  await queue.work(assert.fail, { signal: stop.signal });
  assert.deepEqual(await attemptsIn('invoices'), [1]);
});

test('a worker abandons only the named request, in its group, and never that of another principal', async () => {
  const client = clientWith();
  const inFlight = async () => (await call('Inspect', { group: 'letters' })).body.inFlight;
  for (const id of ['first', 'second']) {
    await client.queue('letters').add(id);
    await attemptsIn('letters', named(id));
  }
  const scope = 'queues:work messages:read';
  const { stdout } = await grapevine('token', '--subject', 'bob', '--scope', scope, '--data-dir', dataDir);
  const others = [
    await call('Abandon', { group: 'letters', leaseRequest: 'first' }, { token: stdout.trim() }),
    await call('Abandon', { group: 'parcels', leaseRequest: 'first' }),
  ];
  assert.deepEqual([others.map(({ status }) => status), await inFlight()], [[200, 200], 2]);
  await call('Abandon', { group: 'letters', leaseRequest: 'first' });
  assert.equal(await inFlight(), 1);
});

test('a request that outlives its worker, for example in a proxy, ends without jobs', async () => {
  const stop = new AbortController();
  const staleMessages = [];
  const proxy = async (url, init) => {
    if (!url.endsWith('/Lease')) return await fetch(url, init);
    staleMessages.push(fetch(url, { ...init, signal: undefined }).then((response) => response.json()));
    stop.abort();
    await once(init.signal, 'abort');
    throw init.signal.reason;
  };
  const queue = clientWith({ fetch: proxy }).queue('cards');
  await queue.work(assert.fail, { signal: stop.signal });
  await queue.add('card');
  assert.deepEqual([await Promise.all(staleMessages), await attemptsIn('cards')], [[{ jobs: [] }], [1]]);
});

test('a request that arrives after it was abandoned gets no jobs', async () => {
  await call('Abandon', { group: 'notes', leaseRequest: 'late' });
  await clientWith().queue('notes').add('note');
  assert.deepEqual([await attemptsIn('notes', named('late')), await attemptsIn('notes')], [[], [1]]);
});

test('an id that is missing or too long is refused by name', async () => {
  const missing = await call('Abandon', { group: 'letters' });
  const long = await call('Lease', { group: 'letters' }, named('x'.repeat(129)));
  assert.deepEqual([missing.status, long.status], [400, 400]);
  assert.match(missing.body.message, /lease_request/);
  assert.match(long.body.message, /Grapevine-Lease-Request/);
});
