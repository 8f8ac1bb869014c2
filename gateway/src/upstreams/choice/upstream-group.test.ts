import assert from 'node:assert/strict';
import { test } from 'node:test';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { UpstreamGroup } from './upstream-group.ts';

function instance(name, { healthy = true, isTested = false }) {
  const load = { acceptsRequests: true, hasCapacity: true, cost: 1 };
  const host = { away: false, doubtful: isTested };
  return { ...load, healthy, ejected: false, isFailing: () => false, host, send: async () => ({ status: 200, name }) };
}

/** Returns the names of the instances that get some of many requests. */
async function chosenOf(...instances) {
  const retry = { attempts: 1, budgetRatio: 0.2, backoffMs: 1 };
  const group = new UpstreamGroup('service', retry, 2_000, { clock: systemClock, random: new SeededRandom(1) });
  group.setInstances(instances, new Map());
  const responses = await Promise.all(Array.from({ length: 20 }, () => group.send({ tried: [], options: {} })));
  return [...new Set(responses.map(({ name }) => name))];
}

test('an instance whose host is being tested yields to a healthy one, but not to an unhealthy one', async () => {
  const tested = instance('tested', { isTested: true });
  assert.deepEqual(await chosenOf(tested, instance('healthy', {})), ['healthy']);
  assert.deepEqual(await chosenOf(tested, instance('unhealthy', { healthy: false })), ['tested']);
});
