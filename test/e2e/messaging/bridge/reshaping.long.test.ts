import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { Api } from '@grapevine/client/transport/api.ts';
import { Webhook } from 'standardwebhooks';
import { listGroups } from '../../../../connectors/src/bridge/outgoing/route-groups.ts';
import { gatewayOptions } from '../../../../connectors/src/worker-service/connect-to-gateway.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../../cluster.ts';
import { grapevine as command } from '../../command.ts';
import { bodiesIn, messagesIn } from './copies.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const secret = `whsec_${'A'.repeat(32)}`;
const deadlineMs = 60_000;
const webhooks: { body: string; headers: Record<string, string> }[] = [];
let cluster: Cluster;
let operator: Grapevine;

const between = (topics: string[], topic: string, rest = {}) => ({
  direction: 'out',
  topics,
  to: { topic },
  start: 'all',
  ...rest,
});

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  const receiver = createServer(async (request, response) => {
    webhooks.push({ body: await text(request), headers: request.headers });
    response.end();
  });
  await once(receiver.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => void receiver.close().closeAllConnections());
  const jsonata = { filter: 'total > 100', body: '{"cents": total * 100 + tip}' };
  const routes = {
    big: between(['orders/*'], 'orders/big', { jsonata, filter: { headers: { state: 'paid' } } }),
    east: between(['west'], 'east'),
    west: between(['east'], 'west'),
    checked: between(['unchecked'], 'checked'),
  };
  const shop = {
    url: `http://127.0.0.1:${receiver.address().port}/`,
    topics: ['invoices'],
    secrets: [secret],
    jsonata,
  };
  const environment = {
    GRAPEVINE_BRIDGE__ROUTES: JSON.stringify(routes),
    GRAPEVINE_WEBHOOKS__ENDPOINTS: JSON.stringify({ shop }),
    GRAPEVINE_WEBHOOKS__ALLOWED_ADDRESSES: '[127.0.0.1]',
  };
  cluster = resources.adopt(await startCluster({ dataDir, environment, single: true }), stopCluster);
  operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (client) =>
    client.close(),
  );
});

async function settled(group: string, topic: string): Promise<void> {
  const isSettled = async () => {
    const { topics, depth } = await operator.queue(group).inspect();
    return topics.includes(topic) && depth === 0;
  };
  await until(`${group} has nothing left`, isSettled, deadlineMs);
}

test('a route between topics copies bytes, key and headers once, and never back through another route', async () => {
  const bytes = new Uint8Array([0xff, 0, 1]);
  const { id } = await operator.publish('west', bytes, { key: 'k', headers: { trace: 'a1' } });
  await messagesIn(operator, 'east', 1);
  await settled('bridge/east', 'west');
  const replay = ['queue', 'replay', 'bridge/east', '--from', '2020-01-01T00:00:00Z', '--data-dir', cluster.dataDir];
  assert.equal((await command(...replay)).ending, 0);
  await operator.publish('west', 'later', { key: 'k' });
  await messagesIn(operator, 'east', 2);
  await settled('bridge/west', 'east');
  const [copy, ...others] = await messagesIn(operator, 'east', 2);
  const headers = { trace: 'a1', 'grapevine-id': id, 'grapevine-topic': 'west', 'grapevine-author': 'operator' };
  assert.partialDeepStrictEqual(copy, { bytes, key: 'k', contentType: 'application/octet-stream', headers });
  assert.deepEqual(
    others.map(({ body }) => body),
    ['later'],
  );
  assert.equal((await messagesIn(operator, 'west', 2)).length, 2);
});

test('a copy that the schema of its topic refuses is a dead letter, and the route continues', async () => {
  const file = `${cluster.dataDir}/object.json`;
  await writeFile(file, '{"type": "object"}');
  assert.equal((await command('schema', 'set', 'checked', file, '--data-dir', cluster.dataDir)).ending, 0);
  for (const body of [[1], { n: 2 }]) await operator.publish('unchecked', body, { key: 'k' });
  assert.deepEqual(await bodiesIn(operator, 'checked', 1), [{ n: 2 }]);
  const [letter] = await messagesIn(operator, 'bridge/checked.dead', 1);
  assert.match(letter.headers['grapevine-dead-reason'], /checked refuses the copy: .*must be object.*SCHEMA_MISMATCH/);
});

test('a route filters and reshapes the topics of a pattern, which may match its target', async () => {
  const paid = { key: 'k', headers: { state: 'paid' } };
  await operator.publish('orders/eu', { total: 500, tip: 0 }, { key: 'k' });
  for (const order of [{ total: 5 }, { total: 200, tip: 'none' }, { total: 300, tip: 1 }])
    await operator.publish('orders/eu', order, paid);
  assert.deepEqual(await bodiesIn(operator, 'orders/big', 1), [{ cents: 30_001 }]);
  const [letter] = await messagesIn(operator, 'bridge/big/orders/eu.dead', 1);
  assert.deepEqual(letter.body, { total: 200, tip: 'none' });
  assert.match(letter.headers['grapevine-dead-reason'], /jsonata\.body: .* must evaluate to a number at character/);
});

test('a webhook is filtered and reshaped, and its signature covers what is sent', async () => {
  await settled('webhooks/shop', 'invoices');
  for (const invoice of [{ total: 5 }, { total: 200, tip: 'none' }, { total: 300, tip: 1 }])
    await operator.publish('invoices', invoice);
  const [letter] = await messagesIn(operator, 'webhooks/shop.dead', 1);
  assert.partialDeepStrictEqual(letter, { body: { total: 200 }, headers: { 'grapevine-dead-attempts': '1' } });
  await settled('webhooks/shop', 'invoices');
  assert.deepEqual(
    webhooks.map(({ body, headers }) => new Webhook(secret).verify(body, headers)),
    [{ cents: 30_001 }],
  );
});

test('the bridge can list its groups, by which a pattern finds its earlier topics', async () => {
  await settled('bridge/east', 'west');
  const api = new Api(
    gatewayOptions({ gateway: cluster.gateway, tokenFile: `${cluster.dataDir}/secrets/bridge.token` }),
  );
  await until('the group is listed', async () =>
    (await listGroups(api, new AbortController().signal)).includes('bridge/east'),
  );
});
