import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { endUsersSchema } from '@grapevine/shared/config/end-users-schema.ts';
import { LimitedPrincipals } from '@grapevine/shared/end-users/limited-principals.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { timeQuotasByDate } from '@grapevine/test/fixtures/library-timers.ts';
import { Registry } from '@prometheus-io/client';
import { Feeds } from '../cluster-client/feeds/feeds.ts';
import { ModelCluster } from '../cluster-client/feeds/model-cluster.fixture.ts';
import { afterUnknownOutcome } from '../cluster-client/nodes/responses.ts';
import { Quotas } from './quotas.ts';

function start(t, config) {
  t.mock.timers.enable({ apis: ['Date'] });
  timeQuotasByDate(t);
  const clock = { ...systemClock, monotonicMs: () => Date.now() };
  const registry = new Registry();
  const quotas = new Quotas(endUsersSchema.parse(config), new LimitedPrincipals(registry, clock), clock);
  const cluster = new ModelCluster(new SeededRandom(1), 1);
  const feeds = new Feeds({ source: cluster, clock, quotas });
  t.after(() => feeds.stop());
  const subscribe = (subject, since = cluster.tokenOfAnyNode()) => {
    const [events, errors] = [[], []];
    const sink = { deliver: (more) => events.push(...more) > 0, fail: ({ code }) => errors.push(code) };
    const subscription = feeds.messages({ subject, scopes: ['messages:read:a'] }, { topics: ['a'], since }, sink);
    return { events, errors, subscription };
  };
  const run = async () => {
    for (let step = 0; step < 50; step++) {
      await nextTurn();
      cluster.transmit();
    }
  };
  return { quotas, registry, cluster, subscribe, run };
}

test('stored bytes count if an attempt before the refused one may have stored them', async (t) => {
  const { quotas } = start(t, { storedBytesPerHour: 2_000 });
  const refusal = afterUnknownOutcome(new GrapevineError('DISK_FULL', ''));
  const store = () => quotas.store('eve', 2_000, () => Promise.reject(refusal));
  await assert.rejects(store(), { code: 'DISK_FULL' });
  await assert.rejects(store(), { code: 'RATE_LIMITED' });
});

test('stored bytes count for an hour and a day, and refused ones not at all', async (t) => {
  const { quotas, registry } = start(t, { storedBytesPerHour: 2_000, storedBytesPerDay: 4_000 });
  const store = (principal, code) =>
    quotas.store(principal, 2_000, async () => {
      if (code !== undefined) throw new GrapevineError(code, '');
    });
  await assert.rejects(store('eve', 'DISK_FULL'), { code: 'DISK_FULL' });
  await assert.rejects(store('eve', 'UPSTREAM_TIMEOUT'), { code: 'UPSTREAM_TIMEOUT' });
  await assert.rejects(store('eve'), { code: 'RATE_LIMITED', retryAfterSeconds: 3_600, message: /storedBytesPerHour/ });
  await store('ada');
  assert.match(await registry.metrics(), /{principal="eve",limit="endUsers.storedBytesPerHour"} 1/);
  t.mock.timers.tick(3_600_000);
  assert.doesNotMatch(await registry.metrics(), /"eve"/);
  await store('eve');
  t.mock.timers.tick(3_600_000);
  await assert.rejects(store('eve'), { retryAfterSeconds: 22 * 3_600, message: /storedBytesPerDay/ });
});

test('of many reads at once, only a few run after the quota is used up', async (t) => {
  const { quotas } = start(t, { responseBytesPer10Seconds: 2_000, maxWaitingReads: 50 });
  const read = () =>
    quotas
      .read('eve', () => nextTurn('x'.repeat(2_000)))
      .then(
        () => 'ok',
        ({ message }) => /\((.*)\)/.exec(message)[1],
      );
  const outcomes = Object.groupBy(await Promise.all(Array.from({ length: 60 }, read)), String);
  assert.deepEqual(
    Object.entries(outcomes).map(([name, { length }]) => `${name} ${length}`),
    ['ok 2', 'endUsers.responseBytesPer10Seconds 48', 'endUsers.maxWaitingReads 10'],
  );
  t.mock.timers.tick(10_000);
  assert.equal(await read(), 'ok');
});

test('a read counts with its bytes, not its characters', async (t) => {
  const { quotas } = start(t, { responseBytesPer10Seconds: 2_000 });
  const read = () => quotas.read('eve', async () => '€'.repeat(700));
  await read();
  await assert.rejects(read(), { code: 'RATE_LIMITED' });
});

test('a read that has waited too long for its turn is refused, and another user does not wait', async (t) => {
  const { quotas } = start(t, {});
  const slow = Promise.withResolvers();
  const reads = [1, 2, 3].map(() => quotas.read('eve', () => slow.promise));
  assert.equal(await quotas.read('ada', async () => 'page'), 'page');
  t.mock.timers.tick(5_001);
  slow.resolve('page');
  await assert.rejects(reads[2], { code: 'RATE_LIMITED', retryAfterSeconds: 1 });
});

test('one user cannot take all subscriptions', (t) => {
  const { subscribe } = start(t, { maxSubscriptions: 2 });
  const [{ subscription }] = [subscribe('eve'), subscribe('eve'), subscribe('ada')];
  assert.throws(() => subscribe('eve'), { code: 'RATE_LIMITED', message: /endUsers.maxSubscriptions/ });
  subscription.close();
  subscription.close();
  subscribe('eve');
  assert.throws(() => subscribe('eve'), { code: 'RATE_LIMITED' });
});

test('a subscription that has received too much fails, and its token continues without a gap', async (t) => {
  const { cluster, subscribe, run } = start(t, { responseBytesPer10Seconds: 150_000, maxSubscriptions: 1 });
  const first = subscribe('eve');
  for (const letter of 'abc') {
    await run();
    cluster.publish({ topic: 'a', body: letter.repeat(100_000) });
  }
  await run();
  const lettersOf = ({ events }) => events.map(({ message }) => message.body[0]).join('');
  assert.deepEqual([lettersOf(first), first.errors], ['ab', ['RATE_LIMITED']]);
  t.mock.timers.tick(10_000);
  const second = subscribe('eve', first.subscription.token);
  await run();
  assert.equal(lettersOf(second), 'c');
});

test('a refused publish counts by its size, and a stored one by its messages', async (t) => {
  const { quotas } = start(t, { operationsPerSecond: 100 });
  const large = { messages: 1, bytes: 100 * 1_024 };
  const refuse = () => Promise.reject(new GrapevineError('KEY_CHANGED', ''));
  for (let i = 0; i < 5; i++) await quotas.publish('ada', large, async () => {});
  await assert.rejects(quotas.publish('ada', large, refuse), { code: 'KEY_CHANGED' });
  await assert.rejects(quotas.publish('ada', large, assert.fail), { code: 'RATE_LIMITED' });
});
