import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { unreachable } from '../engines/failures.ts';
import { InstanceHealth } from '../health/instance-health.ts';
import { UpstreamGroup } from './upstream-group.ts';

const config = configSchema.parse({}).gateway;

function instance(t, name, { healthy = true, isTested = false }) {
  const host = { away: false, shouldAvoid: isTested };
  const health = new InstanceHealth(config, host);
  t.after(() => health[Symbol.dispose]());
  for (let count = 0; count < config.healthCheck.unhealthyAfter; count++) health.checked(healthy, false);
  const send = async () => ({ status: 200, name });
  return {
    health,
    host,
    hasCapacity: true,
    isReservedAgainst: () => false,
    freeSlotFor: () => false,
    loadFor: () => 0,
    send,
  };
}

/** Returns the names of the instances that get some of many requests. */
async function chosenOf(...instances) {
  const group = new UpstreamGroup('service', config, { clock: systemClock, random: new SeededRandom(1) });
  group.setInstances(instances, []);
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

test('the client gets the error of a running instance, even if the retries reach none', async (t) => {
  const noQuorum = { status: 503, headers: {}, body: Buffer.from('NO_QUORUM') };
  const sending = (outcome, options) => ({
    ...instance(t, '', options),
    send({ tried }) {
      tried.push(this);
      return outcome();
    },
  });
  const dead = [1, 2].map(() => sending(() => Promise.reject(unreachable()), { healthy: false }));
  const group = new UpstreamGroup('service', config, { clock: systemClock, random: new SeededRandom(1) });
  group.setInstances([sending(async () => noQuorum, {}), ...dead], []);
  const exchange = { tried: [], options: { method: 'GET', deadlineMs: Infinity } };
  assert.equal(await group.send(exchange), noQuorum);
  assert.equal(exchange.tried.length, 3);
});

test('a hedge that reaches no instance does not hide the error of the first attempt', async (t) => {
  const noQuorum = { status: 503, headers: {}, body: Buffer.from('NO_QUORUM') };
  const slow = Promise.withResolvers();
  function send({ tried }) {
    if (tried.push(this) === 1) return slow.promise;
    slow.resolve(noQuorum);
    return Promise.reject(unreachable());
  }
  const group = new UpstreamGroup('service', config, { clock: systemClock, random: new SeededRandom(1) });
  group.setInstances(
    [1, 2, 3].map(() => ({ ...instance(t, '', {}), send })),
    [],
  );
  const options = { method: 'GET', deadlineMs: Infinity, hedgeAfterMs: 1 };
  assert.equal(await group.send({ tried: [], options, cancelOthers() {} }), noQuorum);
  assert.equal(group.counts.hedges, 1);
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
    group.setInstances([only], []);
    await assert.rejects(group.send({ tried: [], options: { affinity, deadlineMs: Infinity } }), { code });
    assert.deepEqual(group.counts, { retries: 0, hedges: 0, withheld: 0 }, code);
  }
  assert.equal(broken.health.breaker.window.refused, 1);
});

for (const [own, other] of [
  ['unknown', 'ready'],
  ['unready', 'unknown'],
]) {
  test(`a cookie keeps its client at an instance that is ${own}, beside one that is ${other}`, async (t) => {
    const instances = [own, other].map((readiness) => {
      const one = { ...instance(t, readiness, {}), id: readiness };
      one.health.checks.readiness = readiness;
      return one;
    });
    const group = new UpstreamGroup('service', config, { clock: systemClock, random: new SeededRandom(1) }, 'cookie');
    group.setInstances(instances, []);
    assert.equal((await group.send({ tried: [], options: { affinity: { instanceId: own } } })).name, own);
  });
}
