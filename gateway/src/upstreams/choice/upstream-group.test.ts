import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { InstanceHealth } from '../health/instance-health.ts';
import { UpstreamGroup } from './upstream-group.ts';

const config = configSchema.parse({}).gateway;

function instance(t, name, { healthy = true, isTested = false }) {
  const host = { away: false, doubtful: isTested };
  const health = new InstanceHealth(config, host);
  t.after(() => health[Symbol.dispose]());
  for (let count = 0; count < config.healthCheck.unhealthyAfter; count++) health.checked(healthy, false);
  return { health, host, hasCapacity: true, loadFor: () => 0, send: async () => ({ status: 200, name }) };
}

/** Returns the names of the instances that get some of many requests. */
async function chosenOf(...instances) {
  const group = new UpstreamGroup('service', config, { clock: systemClock, random: new SeededRandom(1) });
  group.setInstances(instances, new Map());
  const responses = await Promise.all(Array.from({ length: 20 }, () => group.send({ tried: [], options: {} })));
  return [...new Set(responses.map(({ name }) => name))];
}

test('an instance whose host is being tested yields to a healthy one, but not to an unhealthy one', async (t) => {
  const tested = instance(t, 'tested', { isTested: true });
  assert.deepEqual(await chosenOf(tested, instance(t, 'healthy', {})), ['healthy']);
  assert.deepEqual(await chosenOf(tested, instance(t, 'unhealthy', { healthy: false })), ['tested']);
});

test('the healthy instance gets all requests even if most are unhealthy', async (t) => {
  const unhealthy = ['a', 'b', 'c'].map((name) => instance(t, name, { healthy: false }));
  assert.deepEqual(await chosenOf(...unhealthy, instance(t, 'healthy', {})), ['healthy']);
});

test('a request that no instance takes is refused once, and uses up no retries', async (t) => {
  const broken = instance(t, 'broken', {});
  broken.health.confirm(true);
  const full = { ...instance(t, 'full', {}), id: 'full', hasCapacity: false };
  for (const [only, code, affinity] of [
    [broken, 'UNAVAILABLE'],
    [full, 'OVERLOADED', { instanceId: 'full' }],
  ]) {
    const group = new UpstreamGroup('service', config, { clock: systemClock, random: new SeededRandom(1) });
    group.setInstances([only], new Map());
    await assert.rejects(group.send({ tried: [], options: { affinity, deadlineMs: Infinity } }), { code });
    assert.deepEqual(group.counts, { retries: 0, hedges: 0, withheld: 0 }, code);
  }
  assert.equal(broken.health.breaker.window.refused, 1);
});
