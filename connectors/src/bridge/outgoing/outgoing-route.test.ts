import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { JobCancelled } from '@grapevine/client/connect.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { MemoryCluster } from '../memory-cluster.fixture.ts';
import { RouteMetrics } from '../route-metrics.ts';
import { jobOf } from './job.fixture.ts';
import { OutgoingRoute } from './outgoing-route.ts';

test('a route fails while one message cannot be copied although others can, and while its queue is away', async (t) => {
  const worker = Promise.withResolvers();
  let [isFull, isAway] = [true, false];
  const queue = {
    define: async ({ filter }) => assert.deepEqual(filter, config.filter),
    inspect: async () => (isAway ? Promise.reject(new Error('no queue')) : { paused: false }),
    work: async (copy, { signal }) => {
      worker.resolve(copy);
      await once(signal, 'abort');
    },
  };
  const target = {
    isAmong: async () => false,
    store: async ({ text }) => assert.ok(!isFull || text !== 'large', 'no room'),
    close: async () => undefined,
  };
  const ports = {
    clock: systemClock,
    random: new SeededRandom(1),
    metrics: new RouteMetrics(new Registry()),
    logger: recordingLog().log,
  };
  const config = { direction: 'out', topics: ['orders/eu'], filter: { author: 'shop' }, start: 'all' };
  const route = new OutgoingRoute('test', config, {
    ...ports,
    grapevine: new MemoryCluster(),
    queue,
    openTarget: async () => target,
  });
  t.after(() => route.stop());
  const copy = await worker.promise;
  const large = copy(jobOf('large'));
  await until('it fails', async () => (await route.report()).state === 'failing');
  await copy(jobOf('small'));
  assert.partialDeepStrictEqual(await route.report(), { state: 'failing', reason: 'no room' });
  isFull = false;
  await large;
  assert.equal((await route.report()).state, 'copying');
  isFull = true;
  const cancelling = new AbortController();
  const cancelled = assert.rejects(copy(jobOf('large', { signal: cancelling.signal })));
  await until('it fails again', async () => (await route.report()).state === 'failing');
  cancelling.abort(new JobCancelled());
  await cancelled;
  assert.equal((await route.report()).state, 'copying', 'an operator has cancelled the message');
  isAway = true;
  assert.partialDeepStrictEqual(await route.report(), { state: 'failing', reason: 'no queue' });
});

test('a new route begins at its start even if its group is defined later, and a removed group does not', async (t) => {
  const clock = new ManualClock(0);
  const times = [];
  const queue = {
    async define({ skipBefore }) {
      clock.advance(1_000);
      if (times.push(skipBefore.getTime()) === 1) throw new Error('the gateway is away');
    },
    inspect: () => Promise.reject(new Error('the group was removed')),
  };
  const ports = { clock, random: new SeededRandom(1), metrics: new RouteMetrics(new Registry()), queue };
  const config = { direction: 'out', topics: ['orders/eu'], start: 'new' };
  const route = new OutgoingRoute('test', config, {
    ...ports,
    grapevine: new MemoryCluster(),
    logger: recordingLog().log,
  });
  t.after(() => route.stop());
  await until('the group is defined again', () => times.length >= 3);
  assert.deepEqual(times.slice(0, 3), [0, 0, 2_000]);
});
