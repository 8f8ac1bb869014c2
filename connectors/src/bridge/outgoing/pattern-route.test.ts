import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { GrapevineError } from '@grapevine/client/connect.ts';
import type { OutgoingConfig } from '@grapevine/shared/config/schema.ts';
import { longestTopicName } from '@grapevine/shared/contracts/messages/topic-name.ts';
import { deadLetterTopic } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { MemoryCluster } from '../memory-cluster.fixture.ts';
import { RouteMetrics } from '../route-metrics.ts';
import { startRoute } from '../start-route.ts';
import { PatternRoute } from './pattern-route.ts';
import { groupOf } from './route-groups.ts';

const firstStart = '2026-12-01T00:00:00.000Z';

function startWith(topics: readonly string[], groups: readonly string[] = [], cluster = {}) {
  const started: [string, readonly string[], string][] = [];
  const route = new PatternRoute(
    'shop',
    {
      direction: 'out',
      topics: ['orders/*', 'b*', 'bridge/in.dead'],
      start: 'new',
      nats: { stream: 'ORDERS' },
    } as never,
    {
      grapevine: {
        topics: async () => topics,
        messages: async () => ({ messages: [{ key: 'start', body: firstStart }] }) as never,
        publish: async () => assert.fail('the start is known already'),
        ...cluster,
      },
      listGroups: async () => groups,
      startRoute: (name: string, { topics: own, start }: OutgoingConfig) => {
        started.push([name, own, start]);
        return {
          name,
          stop: async () => undefined,
          report: async () => ({ name, direction: 'out', state: 'copying' }),
        };
      },
      random: new SeededRandom(1),
      metrics: new RouteMetrics(new Registry()),
      logger: recordingLog().log,
    },
  );
  return { route, started };
}

test('each topic that matches has a route, which skips what was published before the first start', async () => {
  const { route, started } = startWith(['orders/eu', 'orders/us', 'invoices', 'bridge/orders']);
  await until('both are started', () => started.length === 2);
  assert.deepEqual(started, [
    ['shop/orders/eu', ['orders/eu'], firstStart],
    ['shop/orders/us', ['orders/us'], firstStart],
  ]);
  await route.stop();
});

test('a route with too many topics reports that, and still copies as many as it may', async (t) => {
  const { route, started } = startWith(Array.from({ length: 101 }, (_, i) => `orders/${i}`));
  t.after(() => route.stop());
  await until('it fails', async () => (await route.report()).state === 'failing');
  assert.match((await route.report()).reason, /101 topics match/);
  assert.equal(started.length, 100);
});

test('after a restart, topics that have a group are not displaced by newer ones', async (t) => {
  const named = (name: string, length: number) => Array.from({ length }, (_, i) => `orders/${name}${i}`);
  // The group of the last one ends with a hash.
  const copied = [...named('old', 99), `orders/${'z'.repeat(longestTopicName - 7)}`];
  const groups = [...copied.map((topic) => groupOf(`shop/${topic}`)), 'bridge/other/orders/new0'];
  const { route, started } = startWith([...named('new', 10), ...copied], groups);
  t.after(() => route.stop());
  await until('it fails', async () => (await route.report()).state === 'failing');
  assert.deepEqual(
    started.flatMap(([, topics]) => topics),
    copied,
  );
});

test('a new route begins at its start, even if the cluster responds later', async (t) => {
  const messages = [];
  let askedMs: number | undefined;
  const { route, started } = startWith(['orders/eu'], [], {
    async messages() {
      askedMs ??= Date.now();
      await until('time has passed', () => Date.now() > askedMs);
      return { messages };
    },
    publish: async (_topic, body, { key }) => messages.push({ key, body }),
  });
  t.after(() => route.stop());
  const [, , start] = await until('it is started', () => started[0]);
  assert.ok(Date.parse(start) <= askedMs);
});

test('a topic of the bridge is copied if the route names it, as in a route without patterns', async (t) => {
  const { route, started } = startWith(['bridge/in', 'bridge/in.dead']);
  t.after(() => route.stop());
  await until('it has looked', async () => (await route.report()).state === 'copying');
  assert.deepEqual(started, [['shop/bridge/in.dead', ['bridge/in.dead'], firstStart]]);
});

test('a route with patterns can have the name of a former incoming route', async (t) => {
  const cluster = new MemoryCluster();
  await cluster.publish('bridge/shop', { place: 'nats:ORDERS@', position: '1' }, { key: 'position' });
  const { route, started } = startWith(['orders/eu'], [], {
    messages: (...all) => cluster.messages(...all),
    publish: (...all) => cluster.publish(...all),
  });
  t.after(() => route.stop());
  const [, , start] = await until('it is started', () => started[0]);
  assert.equal(start, cluster.in('bridge/shop').at(-1).body);
  assert.equal(typeof start, 'string');
});

/** Returns the groups on which a route for `orders/*` works, by topic. `defined`: the topics of groups that exist. */
async function groupsFor(t, topics: readonly string[], defined = {}) {
  const working = new Map();
  const queue = (group) => ({
    async define(settings) {
      defined[group] = settings.topics;
    },
    async inspect() {
      if (defined[group]?.length === 0) throw new GrapevineError('NO_GROUP', 'It was removed.');
      return { topics: defined[group] ?? [group] };
    },
    async work(_copy, { signal }) {
      working.set(defined[group][0], group);
      await once(signal, 'abort');
    },
  });
  const messages = async () => ({ messages: [{ body: 'here', createdAt: new Date() }] });
  const route = startRoute(
    'shop',
    { direction: 'out', topics: ['orders/*'], start: 'all', to: { topic: 'copies', acks: 1 } },
    {
      grapevine: { topics: async () => topics, messages, queue },
      clock: systemClock,
      random: new SeededRandom(1),
      metrics: new RouteMetrics(new Registry()),
      logger: recordingLog().log,
    },
  );
  t.after(() => route.stop());
  await until('all are copied', () => working.size === topics.length);
  return topics.map((topic) => working.get(topic));
}

test('the group that copies dead letters is not the one that lists those of another topic of the route', async (t) => {
  for (const defined of [{}, { 'bridge/shop/orders/eu.dead': [] }]) {
    const [ofOrders, ofLetters] = await groupsFor(t, ['orders/eu', 'orders/eu.dead'], defined);
    assert.equal(ofOrders, 'bridge/shop/orders/eu');
    assert.notEqual(ofLetters, deadLetterTopic(ofOrders));
  }
});

test('a route keeps the group with which an earlier release has copied dead letters', async (t) => {
  const group = 'bridge/shop/orders/eu.dead';
  assert.deepEqual(await groupsFor(t, ['orders/eu.dead'], { [group]: ['orders/eu.dead'] }), [group]);
});
