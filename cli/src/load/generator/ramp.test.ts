import assert from 'node:assert/strict';
import { test } from 'node:test';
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
    return judgeStep(10, recorder, lateMs, { maxP99Ms: 100, maxErrorRate: 0.01 }).missed;
  };
  assert.equal(missed(undefined, 90, 80), null);
  assert.equal(missed(undefined, 200, 1), 'latency');
  assert.equal(missed(undefined, 200, 150), 'generator');
  assert.equal(missed('UNAVAILABLE', 1, 0), 'errors');
  assert.equal(missed('RATE_LIMITED', 1, 0), 'limits');
});
