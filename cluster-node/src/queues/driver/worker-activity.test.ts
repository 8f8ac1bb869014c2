import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { WorkerActivity } from './worker-activity.ts';

test('a worker counts as waiting until its request ends, also with an error', async () => {
  const clock = new ManualClock(0);
  const activity = new WorkerActivity(clock);
  const request = Promise.withResolvers();
  const waiting = activity.waitFor('mail', request.promise);
  clock.advance(20_000);
  assert.deepEqual(activity.of('mail'), { waitingWorkers: 1, idleMs: 0, doneLastMinute: 0 });
  assert.deepEqual(activity.of('other'), { waitingWorkers: 0, idleMs: null, doneLastMinute: 0 });
  request.reject(new Error('no quorum'));
  await assert.rejects(waiting, /no quorum/);
  clock.advance(3_000);
  assert.deepEqual(activity.of('mail'), { waitingWorkers: 0, idleMs: 3_000, doneLastMinute: 0 });
});

test('jobs that are done count for a minute', () => {
  const clock = new ManualClock(0);
  const activity = new WorkerActivity(clock);
  for (let step = 0; step < 200; step++) {
    clock.advance(500);
    activity.noteSettlement('mail', 2);
  }
  clock.advance(500);
  activity.noteSettlement('mail', 2);
  assert.equal(activity.of('mail').doneLastMinute, 240);
  clock.advance(30_000);
  assert.equal(activity.of('mail').doneLastMinute, 120);
  clock.advance(30_000);
  assert.equal(activity.of('mail').doneLastMinute, 0);
});
