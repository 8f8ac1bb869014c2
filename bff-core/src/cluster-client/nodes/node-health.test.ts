import assert from 'node:assert/strict';
import { test } from 'node:test';
import { busyHeader } from '@grapevine/shared/contracts/headers.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { timeBreakersBy } from '@grapevine/test/fixtures/library-timers.ts';
import { NodeHealth } from './node-health.ts';

const host = { away: false, shouldAvoid: false };

test('a failing node gets no calls for a time that doubles up to a limit', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  const waits: number[] = [];
  for (let failure = 0; failure < 9; failure++) {
    health.failed();
    let waited = 0;
    while (!health.usable) {
      clock.advance(100);
      waited += 100;
    }
    waits.push(waited);
  }
  assert.deepEqual(waits, [100, 200, 400, 800, 1_600, 3_200, 5_000, 5_000, 5_000]);
});

test('calls that fail at the same time count as one failure', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  for (let call = 0; call < 64; call++) health.failed();
  clock.advance(100);
  assert.equal(health.usable, true);
});

test('after this time, a node gets one call at a time until one succeeds', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  health.failed();
  clock.advance(100);
  assert.equal(health.usable, true);
  health.begin('readPage');
  assert.equal(health.usable, false, 'a second call while the first is under way');
  health.succeeded('readPage', 5);
  assert.equal(health.usable, true);
  health.end('readPage');
});

test('one success resets the failures', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(clock, t);
  const health = new NodeHealth(clock, host);
  for (let i = 0; i < 5; i++) health.failed();
  health.succeeded('readPage');
  assert.equal(health.usable, true);
  health.failed();
  clock.advance(100);
  assert.equal(health.usable, true, 'the next failure counts as the first');
});

test('load grows with open calls and latency, and old latency fades', () => {
  const clock = new ManualClock();
  const [idle, busy, slow] = [new NodeHealth(clock, host), new NodeHealth(clock, host), new NodeHealth(clock, host)];
  busy.begin('readPage');
  slow.succeeded('readPage', 9_999);
  assert.equal(slow.load, idle.load, 'the first call pays for the connection');
  clock.advance(50);
  slow.succeeded('readPage', 200);
  assert.ok(idle.load < busy.load);
  assert.ok(busy.load < slow.load);
  clock.advance(60_000);
  assert.ok(slow.load < busy.load, 'a node that was slow once gets another chance');
});

/** From the best state to the worst. Each function puts a node into its state for publishes. */
const causes = {
  suspect: (health, { clock }) => {
    for (let i = 0; i < 4; i++) health.compareWith([new NodeHealth(clock, host)]);
  },
  slow: (health, { clock }) => {
    health.published(600);
    clock.advance(2_000);
    health.published(600);
  },
  failing: (health) => health.failedAt('publish'),
  catchingUp: (health) => (health.isCatchingUp = true),
  cutOff: (health) => (health.isCutOff = true),
  alias: (health) => (health.isAlias = true),
  down: (health) => (health.memberState = 'suspect'),
  unreachable: (_health, { ownHost }) => (ownHost.away = true),
};

function healthIn(t, states) {
  const [clock, ownHost] = [new ManualClock(), { ...host }];
  timeBreakersBy(new ManualClock(), t);
  const health = new NodeHealth(clock, ownHost);
  for (const state of states) causes[state](health, { clock, ownHost });
  t.mock.reset();
  return health;
}

test('a state is worse than all earlier ones together, which still decide among nodes that share it', (t) => {
  const rankIn = (...states) =>
    healthIn(t, states).rankFor({ operation: 'publish', affinity: 'keys', isLoose: true }, false);
  const states = Object.keys(causes);
  for (const [i, state] of states.entries()) {
    assert.ok(rankIn(...states.slice(0, i)) < rankIn(state), state);
    if (i > 0) assert.ok(rankIn(state) < rankIn('suspect', state), state);
  }
});

test('a call that needs a certain node does not leave it on a suspicion', (t) => {
  const health = healthIn(t, ['suspect']);
  assert.equal(health.rankFor({ operation: 'publish', affinity: 'keys' }, false), 0);
  assert.equal(health.rankFor({ operation: 'readPage' }, true), 0);
  assert.ok(health.rankFor({ operation: 'readPage' }, false) > 0);
});

test('a busy process explains slow publishes, but no timeouts', (t) => {
  const clock = new ManualClock();
  timeBreakersBy(new ManualClock(), t);
  const health = new NodeHealth(clock, host, { isBusy: true });
  causes.slow(health, { clock });
  assert.equal(health.rankFor({ operation: 'publish', affinity: 'keys' }, false), 0);
  assert.equal(health.wasUnderLoad(2_000), false);
});

test('a node without a free place is overloaded only if it says that it is busy', () => {
  const clock = new ManualClock();
  const health = new NodeHealth(clock, host);
  health.foundNoSlot();
  assert.equal(health.isOverloaded, false);
  health.recordLoad({ headers: { [busyHeader]: 'true' } });
  assert.equal(health.isOverloaded, false);
  health.foundNoSlot();
  assert.equal(health.isOverloaded, true);
  clock.advance(10_000);
  assert.equal(health.isOverloaded, false);
});
