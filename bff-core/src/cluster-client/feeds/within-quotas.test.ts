import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { endUsersSchema } from '@grapevine/shared/config/end-users-schema.ts';
import { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Registry } from '@prometheus-io/client';
import { Quotas } from '../../quotas/quotas.ts';
import { Feeds } from './feeds.ts';
import { ModelCluster } from './model-cluster.fixture.ts';
import { sourceWithinQuotas } from './within-quotas.ts';

const onlyIds = { bodies: 0, headers: 0 };

/** Bob may receive 250,000 bytes, and the period of his quota never ends. */
function start(t) {
  t.mock.timers.enable({ apis: ['Date', 'setTimeout'] });
  const clock = new ManualClock();
  const config = endUsersSchema.parse({ responseBytesPer10Seconds: 250_000 });
  const quotas = new Quotas(config, new LimitedPrincipals(new Registry(), clock), clock);
  const cluster = new ModelCluster(new SeededRandom(1), 1);
  const feeds = new Feeds({ source: cluster, clock, quotas });
  t.after(() => feeds.stop());
  const run = async () => {
    for (let step = 0; step < 50; step++) {
      await nextTurn();
      cluster.transmit();
    }
  };
  const subscribe = async (count, sent, since = cluster.tokenOfAnyNode()) => {
    const tabs = Array.from({ length: count }, () => {
      const [events, errors] = [[], []];
      const sink = { deliver: (more) => events.push(...more) > 0, fail: ({ code }) => errors.push(code) };
      const bob = { subject: 'bob', scopes: ['messages:read:a'] };
      return { events, errors, subscription: feeds.messages(bob, { topics: ['a'], since, sent }, sink) };
    });
    await run();
    return tabs;
  };
  const publish = async (count, size = 100_000, character = 'x') => {
    for (let i = 0; i < count; i++) {
      cluster.publish({ topic: 'a', body: character.repeat(size) });
      await run();
    }
  };
  return { quotas, since: cluster.tokenOfAnyNode(), subscribe, publish };
}

const outcomesOf = (tabs) => tabs.map(({ events, errors }) => [events.length, ...errors].join(' '));

test('bodies that are not sent do not count, and those that are sent twice count twice', async (t) => {
  const { subscribe, publish } = start(t);
  const tabs = await subscribe(3, onlyIds);
  await publish(5);
  assert.deepEqual(outcomesOf(tabs), ['5', '5', '5']);
  const twice = await subscribe(1, { bodies: 2 });
  await publish(3);
  assert.deepEqual(outcomesOf(twice), ['2 RATE_LIMITED']);
});

test('a read at a node counts in full, but once for the subscriptions that share it', async (t) => {
  const { since, subscribe, publish } = start(t);
  await publish(2);
  assert.deepEqual(outcomesOf(await subscribe(3, onlyIds, since)), ['2', '2', '2']);
  assert.deepEqual(outcomesOf(await subscribe(1, onlyIds, since)), ['2']);
  assert.deepEqual(outcomesOf(await subscribe(1, onlyIds, since)), ['0 RATE_LIMITED']);
});

test('a new subscription gets no old messages once the quota is used up, however small they are', async (t) => {
  const { quotas, since, subscribe, publish } = start(t);
  await publish(1, 100);
  assert.deepEqual(outcomesOf(await subscribe(1, undefined, since)), ['1']);
  await quotas.responseBytes.add('bob', 250_000);
  assert.deepEqual(outcomesOf(await subscribe(1, undefined, since)), ['0 RATE_LIMITED']);
});

test('of the events of a delivery, only those count that are sent', async (t) => {
  const { subscribe, publish } = start(t);
  const tabs = await subscribe(1, { maxEvents: 0 });
  await publish(5);
  assert.deepEqual(outcomesOf(tabs), ['5']);
});

test('subscriptions that end after a small delivery count too', async (t) => {
  const { quotas, subscribe, publish } = start(t);
  const polls = await subscribe(25);
  await publish(1, 10_000);
  for (const { subscription } of polls) subscription.close();
  await assert.rejects(quotas.responseBytes.take('bob', 0), { code: 'RATE_LIMITED' });
});

test('the reads of an end user take turns, and those of a service do not', async (t) => {
  const reads = [];
  const sync = ({ subject }) => new Promise((end) => reads.push({ subject, end }));
  const source = sourceWithinQuotas(start(t).quotas, { sync });
  const bob = { subject: 'bob', scopes: ['messages:read:a'] };
  const exporter = { subject: 'exporter', scopes: ['messages:read'] };
  for (const identity of [bob, exporter]) for (let i = 0; i < 4; i++) void source.sync(identity, {});
  const started = async (name) => {
    await nextTurn();
    return reads.filter(({ subject }) => subject === name);
  };
  assert.deepEqual([(await started('bob')).length, (await started('exporter')).length], [2, 4]);
  (await started('bob'))[0].end();
  assert.equal((await started('bob')).length, 3);
});

test('a delivery counts with its bytes, not its characters', async (t) => {
  const { subscribe, publish } = start(t);
  const tabs = await subscribe(1);
  await publish(2, 85_000, '€');
  assert.deepEqual(outcomesOf(tabs), ['1 RATE_LIMITED']);
});
