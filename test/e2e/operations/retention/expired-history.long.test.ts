/** Readers that were away until the deletion of a key had expired. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { createClient } from '@connectrpc/connect';
import { createConnectTransport } from '@connectrpc/connect-node';
import { connect } from '@grapevine/client/connect.ts';
import { Messages } from '../../../../bff-service/src/generated/grapevine/v1/messages_pb.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import { startCluster, stopCluster } from '../../cluster.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const away = {};

before(async () => {
  const dataDir = resources.use(await temporaryFolder()).path;
  // With a limit by size, the test decides when messages expire.
  const environment = { GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'carts', maxBytes: 2 ** 21 }]) };
  const cluster = resources.adopt(await startCluster({ dataDir, single: true, environment }), stopCluster);
  const client = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (one) =>
    one.close(),
  );
  await client.publish('carts', 'two lamps', { key: 'ended' });
  const [state, { consistencyToken: since }] = [await client.state('carts'), await client.messages('carts')];
  await client.publish('carts', '', { key: 'ended' });
  await Promise.all(Array.from({ length: 36 }, () => client.publish('carts', 'x'.repeat(60_000))));
  await client.publish('carts', 'one chair', { key: 'new' });
  await until(async () => (await client.count('carts')).count === 35, 'the deletion of the key has expired');
  Object.assign(away, { cluster, client, state, since });
});

test('a sync fails only if it asks for that, and only with an old token for an affected topic', async () => {
  const { cluster, since } = away;
  const sync = (query) =>
    request(`${cluster.gateway}/mobile/v1/sync?newestPerKey=true&${query}`, { token: cluster.tokens.mobile });
  for (const rest of ['', '&wait=20', '&wait=20&erasures=true']) {
    const { status, body } = await sync(`failIfExpired=true&since=${since}${rest}`);
    assert.deepEqual([status, body.code], [410, 'HISTORY_EXPIRED']);
  }
  const { token } = (await sync('failIfExpired=true')).body;
  for (const query of [since, `${token}&failIfExpired=true`, `${since}&failIfExpired=true&topics=news`]) {
    assert.equal((await sync(`since=${query}`)).status, 200, query);
  }
});

test('so do subscriptions of the library and of services', async () => {
  const { cluster, client, since } = away;
  await assert.rejects(client.subscribe('carts', { since, failIfExpired: true }).next(), { code: 'HISTORY_EXPIRED' });
  assert.equal((await client.subscribe('carts', { since, newestPerKey: true }).next()).value.key, 'new');
  const service = createClient(Messages, createConnectTransport({ baseUrl: cluster.gateway, httpVersion: '1.1' }));
  const headers = { authorization: `Bearer ${cluster.tokens.operator}` };
  const responses = service.subscribe({ topic: 'carts', since, failIfExpired: true }, { headers });
  await assert.rejects(async () => {
    for await (const { message } of responses) if (message !== undefined) return;
  }, /Retention may have removed/);
});

test('a follower of the state gets the differences, also in several loops, and then follows again', async () => {
  const { client, state } = away;
  const first = state.changes();
  assert.partialDeepStrictEqual((await first.next()).value, { key: 'ended', endsKey: true, body: '' });
  await first.return();
  const second = state.changes();
  assert.equal((await second.next()).value.key, 'new');
  await client.publish('carts', 'a table', { key: 'live' });
  await second.next();
  assert.deepEqual([...state.messages.keys()], ['new', 'live']);
});
