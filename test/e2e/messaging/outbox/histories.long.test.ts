import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Registry } from '@prometheus-io/client';
import { RouteMetrics } from '../../../../connectors/src/bridge/route-metrics.ts';
import { startRoute } from '../../../../connectors/src/bridge/start-route.ts';
import { recordingLog } from '../../../fixtures/recording-log.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { startCluster, stopCluster } from '../../cluster.ts';
import { ChangingDatabase } from './changing-database.ts';

const seed = Number(process.env.SEED ?? 1);
const rounds = 2;
const keys = ['a', 'b', 'c', 'd'];
const stepMs = 90_000;

/** A bridge that can be killed at a chosen request. It notes in `stored` the ids that each row's number has got. */
function startBridge(grapevine, database, stored) {
  let requestsLeft = Infinity;
  const publishAll = async (messages, options) => {
    if (requestsLeft-- <= 0) throw new Error('killed');
    const results = await grapevine.publishAll(messages, { ...options, signal: undefined });
    for (const [i, { topic, body }] of messages.entries()) {
      if (topic === 'shop' && results[i].id) stored.getOrInsert(Number(body), new Set()).add(results[i].id);
    }
    if (requestsLeft <= 0) throw new Error('killed before the response');
    return results;
  };
  const client = {
    publishAll,
    publish: grapevine.publish.bind(grapevine),
    messages: grapevine.messages.bind(grapevine),
  };
  const postgres = { url: database.pooler.url(), schema: 'shop', table: 'outbox', keepSeconds: 3 };
  const ports = { clock: systemClock, random: new SeededRandom(seed), logger: recordingLog().log };
  const route = startRoute(
    'shop',
    { direction: 'in', topic: 'shop', acks: 1, postgres },
    { ...ports, grapevine: client, routes: [], metrics: new RouteMetrics(new Registry()) },
  );
  return {
    route,
    killAfter(requests) {
      requestsLeft = requests;
    },
    isDead: () => requestsLeft <= 0,
  };
}

test(`rows are published once through failovers, restores, migrations, kills and erasures (seed ${seed})`, async (t) => {
  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const retention = ['shop', 'bridge/*'].map((topics) => ({ topics, keep: 'newest-per-key', maxAgeSeconds: 1 }));
  const environment = { GRAPEVINE_NODE__RETENTION: JSON.stringify(retention) };
  const cluster = resources.adopt(await startCluster({ dataDir, nodes: 1, single: true, environment }), stopCluster);
  const grapevine = connect({ url: cluster.gateway, token: cluster.tokens.operator });
  resources.defer(() => grapevine.close());
  const database = resources.use(await ChangingDatabase.start());

  const random = new SeededRandom(seed);
  const below = (limit) => Math.floor(random.float() * limit);
  const write = (count = 1 + below(5)) =>
    database.insert(Array.from({ length: count }, () => keys[below(keys.length)]));
  /** In the order in which the rows were first stored. */
  const stored = new Map();
  let erasures = 0;
  let dumps = [];
  let bridge: ReturnType<typeof startBridge> | undefined;
  const start = () => {
    bridge ??= startBridge(grapevine, database, stored);
  };
  const kill = async () => {
    bridge?.killAfter(0);
    await bridge?.route.stop();
    bridge = undefined;
  };
  resources.defer(kill);
  const messages = async () => (await grapevine.messages('shop', { last: 100 })).messages;

  async function catchUp() {
    start();
    let report = {};
    const isDone = async () => {
      report = await bridge.route.report();
      const [, remedy] = /in a clone of its server; run (.*)/.exec(report.reason) ?? [];
      if (remedy !== undefined) {
        await kill();
        await database.run(remedy);
        // They have rows with the turns from before the remedy, which the route would refuse.
        dumps = [];
        start();
      }
      return database.rows.every(({ number }) => stored.has(number));
    };
    await until('all rows are published', isDone, stepMs).catch((cause) => {
      throw new Error(JSON.stringify(report), { cause });
    });
    // A message that returns after it was erased or replaced has a second id.
    assert.deepEqual(
      [...stored].filter(([, ids]) => ids.size > 1),
      [],
      'no row is published twice',
    );
    const numbers = new Set(database.rows.map(({ number }) => number));
    assert.deepEqual(
      [...stored.keys()].filter((number) => numbers.has(number)),
      [...numbers],
      'rows keep their order',
    );
  }

  async function erase() {
    for (const { id } of await messages()) {
      if (below(2) === 0) continue;
      erasures += 1;
      await grapevine.erase(id).catch((error) => assert.match(error.code, /NOT_FOUND|ERASED/));
    }
  }

  const acts = {
    async failover() {
      const failOver = await database.standby();
      await write();
      await catchUp();
      await erase();
      if (below(2) === 0) await kill();
      await failOver();
    },
    async restore() {
      dumps.push(await database.dump());
      for (let restores = 0; restores < 2 && dumps.length > 0; restores++) {
        await write();
        if (below(2) === 0) await catchUp();
        else await kill();
        await erase();
        const dump = dumps[below(dumps.length)] ?? (await database.dump());
        dumps.push(await database.dump());
        await database.restore(dump);
        // New rows in a clone must not overtake restored ones before the route has seen these.
        if (dump.server !== database.server) await catchUp();
      }
    },
    async rewrite() {
      for (const type of ['text', 'jsonb']) {
        await database.run(`ALTER TABLE shop.outbox ALTER body TYPE ${type} USING body::${type}`);
      }
    },
    update: () => database.run(`UPDATE shop.outbox SET headers = '{}'`),
    async killInBatch() {
      await catchUp();
      bridge.killAfter(1 + below(2));
      await write(250);
      await until('the bridge is killed', bridge.isDead, stepMs);
      await kill();
      await erase();
    },
  };
  const shuffled = () =>
    Object.entries(acts)
      .map((act) => [random.float(), act])
      .sort(([a], [b]) => a - b)
      .map(([, act]) => act);
  const plan = Array.from({ length: rounds }, shuffled).flat();
  plan.splice(below(plan.length), 0, ['move', () => database.moveToNewServer()]);

  await write();
  await catchUp();
  for (const [name, act] of plan) {
    t.diagnostic(name);
    await act();
    await write();
    if (below(3) > 0) await catchUp();
  }
  await database.insert(keys);
  await catchUp();

  const state = database.rows.slice(-keys.length).map(({ number }) => number);
  await until('replaced messages have expired', async () => (await messages()).length === keys.length, stepMs);
  assert.deepEqual(
    (await messages()).map(({ body }) => Number(body)),
    state,
  );
  assert.ok(erasures > 0);
});
