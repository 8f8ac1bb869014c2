import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { Backlog } from './backlog.ts';
import { judgeStep } from './generate.ts';
import { findCapacity, mostSteps } from './ramp.ts';
import { Recorder } from './recorder.ts';

/** Ramps up a cluster that takes `most` requests a second, and returns the capacity and all rates that were sent. */
async function ramp(first: number, highest: number, most: number, interruptAt = -1) {
  const sent: number[] = [];
  const { rate } = await findCapacity(first, highest, async (rate) => {
    if (sent.push(rate) === interruptAt) return undefined;
    const isCold = sent.length === 1;
    return { rate, p99Ms: 1, errorRate: 0, missed: isCold || rate > most ? 'latency' : null };
  });
  assert.ok(sent.length <= mostSteps(first, highest));
  return [rate, sent];
}

test('a ramp warms up, rises until the goal is missed, and narrows the gap', async () => {
  assert.deepEqual(await ramp(100, 20_000, 290), [282, [100, 100, 150, 225, 338, 282, 310]]);
  assert.deepEqual(await ramp(100, 200, 290), [200, [100, 100, 150, 200]]);
  assert.deepEqual(await ramp(100, 200, 50), [null, [100, 100]]);
  assert.deepEqual(await ramp(1, 200, 1), [1, [1, 1, 2]]);
  assert.deepEqual(await ramp(100, 20_000, 290, 4), [150, [100, 100, 150, 225]]);
});

test('a step says what made it miss its goals', () => {
  const missed = (failure: string | undefined, latencyMs: number, lateMs: number) => {
    const recorder = new Recorder(0, 1);
    recorder.add({ name: 'job', latencyMs, endedMs: 0, failure: undefined });
    recorder.add({ name: 'job', latencyMs, endedMs: 0, failure });
    return judgeStep(10, recorder, new Backlog(0, 1), lateMs, { maxP99Ms: 100, maxErrorRate: 0.01 }).missed;
  };
  assert.equal(missed(undefined, 90, 80), null);
  assert.equal(missed(undefined, 200, 1), 'latency');
  assert.equal(missed(undefined, 200, 150), 'generator');
  assert.equal(missed('UNAVAILABLE', 1, 0), 'errors');
  assert.equal(missed('RATE_LIMITED', 1, 0), 'limits');
});

/** Judges 10 s of 40 requests a second by a generous goal. `endOf` returns when the request that is due then ends. */
function stepWith(endOf: (dueMs: number) => number) {
  const [recorder, backlog] = [new Recorder(0, 10), new Backlog(0, 10)];
  for (let dueMs = 0; dueMs < 10_000; dueMs += 25) {
    const endedMs = endOf(dueMs);
    const outcome = { name: 'job', latencyMs: endedMs - dueMs, endedMs, failure: undefined };
    recorder.add(outcome);
    backlog.add(outcome);
  }
  const { perSecond, missed } = judgeStep(40, recorder, backlog, 0, { maxP99Ms: 60_000, maxErrorRate: 0 });
  return [Math.round(perSecond), missed];
}

test('a rate that the target does not keep up with is no capacity, whatever the latency goal', () => {
  const tenPerSecond = (dueMs) => 4 * dueMs + 100;
  const thirtyTwoPerSecond = (dueMs) => 1.25 * dueMs + 10;
  assert.deepEqual(stepWith(tenPerSecond), [10, 'backlog']);
  assert.deepEqual(stepWith(thirtyTwoPerSecond), [32, 'backlog']);
});

test('a long latency, a pause and one very late response are no backlog', () => {
  const distant = (dueMs) => dueMs + 2_000;
  const paused = (dueMs) => (dueMs < 9_000 ? dueMs + 10 : 10_500);
  const straggling = (dueMs) => (dueMs === 5_000 ? 35_000 : dueMs + 10);
  assert.deepEqual(stepWith(distant), [40, null]);
  assert.deepEqual(stepWith(paused), [36, null]);
  assert.deepEqual(stepWith(straggling), [40, null]);
});

test('random arrivals at a target that keeps up are no backlog, even in a step with few requests', () => {
  const random = new SeededRandom(1);
  const around = (mean: number) => -Math.log(1 - random.float()) * mean;
  for (let step = 0; step < 500; step++) {
    const backlog = new Backlog(0, 1);
    for (let dueMs = 0; dueMs < 1_000; dueMs += around(1_000 / 30)) {
      const latencyMs = around(300);
      backlog.add({ name: 'job', latencyMs, endedMs: dueMs + latencyMs, failure: undefined });
    }
    assert.equal(backlog.hasKeptGrowing, false, `step ${step}`);
  }
});

test('a target whose responses take longer than the step has served the offered rate', () => {
  const distant = (dueMs) => dueMs + 15_000;
  assert.deepEqual(stepWith(distant), [40, null]);
});
