import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const deadlineMs = 180_000;
let cluster: Cluster;
let operator: Grapevine;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const jsonata = { body: '{"n": n, "random": $random()}' };
  const routes = {
    orders: { direction: 'out', topics: ['orders'], to: { topic: 'copies' }, start: 'all', jsonata },
    narrow: { direction: 'out', topics: ['wide'], to: { topic: 'narrow' }, start: 'all' },
  };
  const environment = { GRAPEVINE_BRIDGE__ROUTES: JSON.stringify(routes) };
  cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, environment }), stopCluster);
  operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (client) =>
    client.close(),
  );
});

test('each message is copied once and in the order of its key, although the bridge is killed', async () => {
  const [total, keys] = [2_000, 40];
  const numbers = Array.from({ length: total }, (_, n) => n);
  const keyOf = (n: number): string => `key-${n % keys}`;
  const { consistencyToken: since } = await operator.messages('copies', { last: 1 });
  const publishing = Promise.all(numbers.map((n) => operator.publish('orders', { n }, { key: keyOf(n) })));
  const copies = [];
  for await (const copy of operator.subscribe('copies', { since })) {
    if (copy.body === 'end') break;
    copies.push(copy);
    if (copies.length === 200 || copies.length === 1_000) await cluster.killAndAwait('bridge');
    if (copies.length !== total) continue;
    await until(
      'nothing is left',
      async () => (await operator.queue('bridge/orders').inspect()).depth === 0,
      deadlineMs,
    );
    await operator.publish('copies', 'end');
  }
  await publishing;
  const arrived = copies.map(({ body }) => body.n);
  assert.deepEqual(Map.groupBy(arrived, keyOf), Map.groupBy(numbers, keyOf));
});

test('a route waits while a queue of its target is full', async () => {
  const queue = operator.queue('narrow');
  await queue.define({ maxDepth: 1 });
  const outbox = { method: 'POST', token: cluster.tokens.operator };
  const isFull = async () => {
    const json = { items: [{ topic: 'narrow', body: 'filler', idempotencyKey: crypto.randomUUID() }] };
    return JSON.stringify(await request(`${cluster.gateway}/mobile/v1/outbox`, { ...outbox, json })).includes(
      'QUEUE_FULL',
    );
  };
  await until('the queue is full', isFull, deadlineMs);
  await operator.publish('wide', 'waits');
  const { http } = await cluster.process('bridge');
  const isReported = async () => (await (await fetch(`${http}/routes`)).text()).includes('QUEUE_FULL');
  await until('the route says why it waits', isReported, deadlineMs);
  await queue.define({ maxDepth: null });
  const hasArrived = async () => (await operator.messages('narrow', { last: 1 })).messages[0].body === 'waits';
  await until('the copy has arrived', hasArrived, deadlineMs);
});
