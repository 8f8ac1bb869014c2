import assert from 'node:assert/strict';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { parse } from 'yaml';
import { outboxGuide } from '../../../fixtures/outbox-guide.ts';
import { PostgresServer } from '../../../fixtures/servers/postgres-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { startCluster, stopCluster } from '../../cluster.ts';

test('the SQL and the route of the guide publish a message, and rows that the cluster refuses are dead letters', async () => {
  await using resources = new AsyncDisposableStack();
  const server = resources.use(await PostgresServer.start());
  const database = await server.connect();
  await database.query(`CREATE TABLE orders AS SELECT 42 AS id, 'new' AS state`);
  await database.query(`${outboxGuide.table} ${outboxGuide.user} ALTER USER bridge PASSWORD 'secret'`);
  await database.query(outboxGuide.publish);

  const { shop } = parse(outboxGuide.config).bridge.routes;
  const postgres = { ...shop.postgres, url: server.url('bridge'), passwordFile: undefined, password: 'secret' };
  const environment = { GRAPEVINE_BRIDGE__ROUTES: JSON.stringify({ shop: { ...shop, postgres } }) };
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, single: true, environment }), stopCluster);
  const grapevine = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  resources.defer(() => grapevine.close());
  const messagesIn = (topic, count) =>
    until(`${topic} has ${count} messages`, async () => {
      const { messages } = await grapevine.messages(topic, { first: 10 });
      return messages.length === count && messages;
    });

  const [{ key, body, headers }] = await messagesIn('shop/orders/paid', 1);
  assert.deepEqual([key, body, headers.region], ['42', { order: 42 }, 'eu']);

  await database.query(`INSERT INTO outbox (subject, key, body) VALUES
    ('orders.paid', '1', to_jsonb(repeat('x', 300000))), ('no topic!', '2', '2'), ('orders.paid', repeat('k', 5000), '3'), ('orders.paid', '4', '4')`);
  assert.equal((await messagesIn('shop/orders/paid', 2))[1].body, 4);
  const letters = await messagesIn('bridge/shop.dead', 3);
  const ids = letters.map((letter) => letter.headers['grapevine-dead-origin'].split(':').at(-1));
  assert.deepEqual(ids.sort(), ['2', '3', '4']);

  await database.query(outboxGuide.endKey);
  await messagesIn('shop/orders/paid', 3);
  assert.deepEqual([...(await grapevine.state('shop/orders/paid')).messages.keys()], ['4']);
});
