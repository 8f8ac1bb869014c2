import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { connect, type Grapevine } from '@grapevine/client/connect.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Registry } from '@prometheus-io/client';
import { RedisSource } from '../../../../connectors/src/bridge/redis/redis-source.ts';
import { RouteMetrics } from '../../../../connectors/src/bridge/route-metrics.ts';
import { startRoute } from '../../../../connectors/src/bridge/start-route.ts';
import { recordingLog } from '../../../fixtures/recording-log.ts';
import { RedisServer } from '../../../fixtures/servers/redis-server.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { bodiesIn, messagesIn } from './copies.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let operator: Grapevine;
let redis: RedisServer;

before(async () => {
  const { path: dataDir } = resources.use(await temporaryFolder());
  redis = resources.adopt(await RedisServer.start(), (server) => server.stop());
  const jsonata = { filter: 'total > 100', body: '{"cents": total * 100 + tip}' };
  const stream = { url: redis.url, key: 'sales' };
  const routes = {
    'to-redis': { direction: 'out', topics: ['sales'], start: 'all', redis: stream, jsonata: { body: 'sale' } },
    'from-redis': {
      direction: 'in',
      topic: 'cents',
      start: 'all',
      redis: stream,
      jsonata: { ...jsonata, body: `[${jsonata.body}, $millis()]` },
    },
  };
  const environment = { GRAPEVINE_BRIDGE__ROUTES: JSON.stringify(routes) };
  const cluster = resources.adopt(await startCluster({ dataDir, environment, single: true }), stopCluster);
  operator = resources.adopt(connect({ url: cluster.gateway, token: cluster.tokens.operator }), (client) =>
    client.close(),
  );
});

test('expressions apply on the way to Redis and from there', async () => {
  for (const sale of [{ total: 5 }, { total: 200, tip: 'none' }, { total: 300, tip: 1 }])
    await operator.publish('sales', { sale }, { key: 'k' });
  const [[sale, storedMs], ...others] = await bodiesIn(operator, 'cents', 1);
  assert.deepEqual([sale, others], [{ cents: 30_001 }, []]);
  assert.match(await redis.ask('XREVRANGE sales + - COUNT 1'), new RegExp(`${storedMs}-`));
  const [letter] = await messagesIn(operator, 'bridge/from-redis.dead', 1);
  assert.deepEqual(letter.body, { total: 200, tip: 'none' });
  assert.match(letter.headers['grapevine-dead-reason'], /^jsonata\.body: /);
});

test('two routes of release 0.5.0 with different bodies, in different bridges, both store their copies', async () => {
  const stream = { url: redis.url, key: 'old' };
  await redis.ask('XADD old * body order');
  const source = await RedisSource.open(stream, 'all');
  await source.close();
  const names = ['first', 'second'];
  const position = { place: source.place, ...source.start, hasMarkedKeys: true };
  for (const name of names) await operator.publish(`bridge/${name}`, position, { key: 'position' });
  for (const name of names) {
    const config = { direction: 'in', topic: 'both', acks: 1, redis: stream, jsonata: { body: name } };
    const evaluate = async () => ({ kind: 'reshaped', body: { text: name, contentType: 'text/plain' } });
    const ports = { clock: systemClock, random: new SeededRandom(1), logger: recordingLog().log, evaluate };
    const route = startRoute(name, config, {
      ...ports,
      grapevine: operator,
      metrics: new RouteMetrics(new Registry()),
    });
    resources.defer(() => route.stop());
  }
  assert.deepEqual((await bodiesIn(operator, 'both', 2)).toSorted(), names);
});
