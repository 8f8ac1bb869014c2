import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Feeds } from './feeds.ts';
import { ModelCluster } from './model-cluster.fixture.ts';
import { PulledEvents } from './pulled-events.ts';

const inventedOrigins = (count) =>
  encodeToken(new Map(Array.from({ length: count }, (_, i) => [`a${i.toString(16).padStart(31, '0')}`, 1])));

function start(t, maxSubscriptions = undefined) {
  const cluster = new ModelCluster(new SeededRandom(1), 1);
  const feeds = new Feeds({ source: cluster, clock: { ...systemClock, monotonicMs: () => 0 }, maxSubscriptions });
  t.after(() => feeds.stop());
  const subscribe = (
    topic,
    { since = cluster.tokenOfAnyNode(), subject = 'ada', wantsMore = true, ...options } = {},
  ) => {
    const events = [];
    const errors = [];
    const sink = { deliver: (more) => events.push(...more) > 0 && wantsMore, fail: ({ code }) => errors.push(code) };
    const subscription = feeds.messages(
      { subject, scopes: ['messages:read'] },
      { topics: [topic], since, ...options },
      sink,
    );
    return { events, errors, subscription };
  };
  const run = async (steps = 50) => {
    for (let step = 0; step < steps; step++) {
      await nextTurn();
      cluster.transmit();
    }
  };
  return { cluster, feeds, subscribe, run };
}

test('subscribers share one stream, and get the same objects', async (t) => {
  const { cluster, feeds, subscribe, run } = start(t);
  const [one, two, other] = [subscribe('rooms/1'), subscribe('rooms/*'), subscribe('other')];
  await run();
  cluster.publish({ topic: 'rooms/1' });
  await run();
  assert.deepEqual([cluster.streams, feeds.reads, one.events.length, other.events.length], [1, 0, 1, 0]);
  assert.equal(one.events[0], two.events[0]);
  assert.equal(other.subscription.token, cluster.tokenOfAnyNode(), 'skipped messages advance the token');
});

test('an old token needs no read if its topic has had no message since', async (t) => {
  const { cluster, feeds, subscribe, run } = start(t);
  const first = subscribe('quiet');
  await run();
  for (const topic of ['quiet', 'busy', 'busy']) cluster.publish({ topic });
  await run();
  subscribe('quiet', { since: first.events[0].token });
  await run();
  assert.deepEqual([feeds.reads, feeds.counts().live], [0, 2]);
});

test('subscribers that resume together share reads, of which only a few run at once', async (t) => {
  const { cluster, feeds, subscribe, run } = start(t);
  const since = cluster.tokenOfAnyNode();
  cluster.publish({ topic: 't0' });
  const all = Array.from({ length: 1_000 }, (_, i) => subscribe(`t${i % 10}`, { since, subject: `user ${i}` }));
  let mostSyncs = 0;
  for (let step = 0; step < 100; step++) {
    await run(1);
    mostSyncs = Math.max(mostSyncs, cluster.syncs);
  }
  assert.deepEqual([feeds.reads, mostSyncs, feeds.counts().live], [10, 4, 1_000]);
  assert.equal(all.flatMap(({ events }) => events).length, 100);
});

test('a subject with many reads does not delay another one', async (t) => {
  const { cluster, feeds, subscribe, run } = start(t);
  cluster.publish({ topic: 'wanted' });
  for (let i = 0; i < 200; i++) subscribe(`t${i}`, { since: 'AQAA', subject: 'eve' });
  const { events } = subscribe('wanted', { since: 'AQAA' });
  await run();
  assert.equal(events.length, 1);
  assert.ok(feeds.counts().behind > 100);
});

test('a subject whose reads wait at nodes does not delay another one', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const { cluster, subscribe, run } = start(t);
  const sync = cluster.sync.bind(cluster);
  cluster.sync = (identity, request) => (identity.subject === 'eve' ? new Promise(() => {}) : sync(identity, request));
  cluster.publish({ topic: 'wanted' });
  for (let i = 0; i < 10; i++) subscribe(`t${i}`, { since: 'AQAA', subject: 'eve' });
  await run();
  const { events } = subscribe('wanted', { since: 'AQAA' });
  await run();
  assert.equal(events.length, 1);
});

test('headers and tokens count for the pause of a consumer that takes nothing', async (t) => {
  const large = Object.fromEntries(Array.from({ length: 30 }, (_, i) => [`h${i}`, 'x'.repeat(1_000)]));
  for (const [headers, since, count] of [
    [large, 'AQAA', 50],
    [{}, inventedOrigins(100), 400],
  ]) {
    const { cluster, feeds, run } = start(t);
    const identity = { subject: 'ada', scopes: ['messages:read'] };
    void new PulledEvents((sink) => feeds.messages(identity, { topics: ['t'], since }, sink), undefined).next();
    await run();
    for (let i = 0; i < count; i++) cluster.publish({ topic: 't', headers });
    await run(2 * count);
    assert.equal(feeds.counts().paused, 1);
  }
});

test('a slow subscriber gets about a MiB, and the rest after it resumes', async (t) => {
  const { cluster, subscribe, run } = start(t);
  for (let i = 0; i < 8; i++) cluster.publish({ topic: 't', body: 'x'.repeat(600_000) });
  const { events, subscription } = subscribe('t', { since: 'AQAA', wantsMore: false });
  for (const count of [2, 4, 6, 8]) {
    await run();
    assert.equal(events.length, count);
    subscription.resume();
  }
});

test('a token with unknown origins gets its messages, unless there are so many that each message would be expensive', async (t) => {
  const { cluster, subscribe, run } = start(t);
  const [few, many] = [100, 101].map((count) => subscribe('t', { since: inventedOrigins(count) }));
  await run();
  cluster.publish({ topic: 't' });
  await run();
  assert.deepEqual([few.events.length, few.errors], [1, []]);
  assert.deepEqual([many.events.length, many.errors], [0, ['NOT_YET']]);
});

test('refuses subscriptions above the limit, with an invalid token, and after the stop', (t) => {
  const { feeds, subscribe } = start(t, 1);
  const { subscription } = subscribe('a');
  assert.throws(() => subscribe('b'), { code: 'OVERLOADED' });
  subscription.close();
  assert.throws(() => subscribe('b', { since: 'garbage' }), { code: 'INVALID_CURSOR' });
  subscribe('b');
  feeds.stop();
  assert.throws(() => subscribe('c'), { code: 'UNAVAILABLE' });
});

test('one service cannot take the last subscriptions', (t) => {
  const { subscribe } = start(t, 20);
  for (let i = 0; i < 18; i++) subscribe('a', { subject: 'greedy' });
  assert.throws(() => subscribe('a', { subject: 'greedy' }), { code: 'RATE_LIMITED' });
  subscribe('a');
});

/** Lets reads of the topic `brief` report expired messages. `skip` does so in the newest stream. */
function withExpiry(t, cluster) {
  const sync = cluster.sync.bind(cluster);
  t.mock.method(cluster, 'sync', async (identity, request) => ({
    ...(await sync(identity, request)),
    expired: request.topics.includes('brief') ? ['messages'] : ['states'],
  }));
  const follow = t.mock.method(cluster, 'follow').mock;
  const skip = () => {
    cluster.publish({ topic: 'other' });
    follow.calls.at(-1).arguments[0].onExpired(cluster.tokenOfAnyNode());
  };
  return { follow, skip };
}

test('when the feed skips expired messages, only those subscribers fail that ask for it and are affected', async (t) => {
  const { cluster, feeds, subscribe, run } = start(t);
  const { skip } = withExpiry(t, cluster);
  const all = [
    subscribe('brief', { failIfExpired: true }),
    subscribe('brief'),
    subscribe('kept', { failIfExpired: true }),
  ];
  await run();
  skip();
  await run();
  assert.deepEqual(
    all.map(({ errors }) => errors),
    [['HISTORY_EXPIRED'], [], []],
  );
  assert.equal(feeds.counts().live, 2);
});

test('a feed that has skipped messages restarts only for a subscriber that wants to know', async (t) => {
  const { cluster, subscribe, run } = start(t);
  const { follow, skip } = withExpiry(t, cluster);
  const since = subscribe('brief').subscription.token;
  await run();
  skip();
  await run();
  assert.equal(follow.callCount(), 1);
  const { errors } = subscribe('brief', { since, failIfExpired: true });
  await run();
  assert.deepEqual(errors, ['HISTORY_EXPIRED']);
});
