import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { WorkerActivity } from './worker-activity.ts';

test('a worker counts as waiting until its request ends, also with an error', async () => {
  const clock = new ManualClock(0);
  const activity = new WorkerActivity(clock);
  const ada = { principal: 'ada', doneLastMinute: 0, failedLastMinute: 0 };
  const request = Promise.withResolvers();
  const waiting = activity.waitFor('mail', 'ada', request.promise);
  clock.advance(20_000);
  assert.deepEqual(activity.of('mail'), {
    waitingWorkers: 1,
    idleMs: 0,
    doneLastMinute: 0,
    failedLastMinute: 0,
    workers: [{ ...ada, waiting: 1, idleMs: 0 }],
  });
  assert.deepEqual(activity.of('other'), {
    waitingWorkers: 0,
    idleMs: null,
    doneLastMinute: 0,
    failedLastMinute: 0,
    workers: [],
  });
  request.reject(new Error('no quorum'));
  await assert.rejects(waiting, /no quorum/);
  clock.advance(3_000);
  assert.deepEqual(activity.of('mail'), {
    waitingWorkers: 0,
    idleMs: 3_000,
    doneLastMinute: 0,
    failedLastMinute: 0,
    workers: [{ ...ada, waiting: 0, idleMs: 3_000 }],
  });
});

test('jobs that are done count for a minute', () => {
  const clock = new ManualClock(0);
  const activity = new WorkerActivity(clock);
  for (let step = 0; step < 200; step++) {
    clock.advance(500);
    activity.noteSettlement('mail', 'ada', { done: 2, failed: 1 });
  }
  clock.advance(500);
  activity.noteSettlement('mail', 'ada', { done: 2, failed: 1 });
  assert.equal(activity.of('mail').doneLastMinute, 240);
  assert.equal(activity.of('mail').workers[0].failedLastMinute, 120);
  clock.advance(30_000);
  assert.equal(activity.of('mail').doneLastMinute, 120);
  clock.advance(30_000);
  assert.equal(activity.of('mail').doneLastMinute, 0);
});

test('a report names the 20 workers with the newest requests, and counts all', () => {
  const clock = new ManualClock(0);
  const activity = new WorkerActivity(clock);
  for (let i = 0; i < 30; i++) {
    activity.noteSettlement('mail', `worker-${i}`, { done: 1, failed: 0 });
    clock.advance(1);
  }
  activity.noteExtension('mail', 'worker-0');
  const { workers, doneLastMinute } = activity.of('mail');
  assert.deepEqual([workers.length, doneLastMinute], [20, 30]);
  assert.deepEqual([workers[0].principal, workers[1].principal], ['worker-0', 'worker-29']);
});

test('at the limit, the worker with the oldest request is forgotten', () => {
  const activity = new WorkerActivity(new ManualClock(0));
  for (let i = 0; i < 10_000; i++) activity.noteExtension(`group-${i}`, 'ada');
  activity.noteExtension('group-0', 'ada');
  activity.noteExtension('group-2', 'bob');
  assert.deepEqual(
    [0, 1, 2].map((i) => activity.of(`group-${i}`).workers.length),
    [1, 0, 2],
  );
});

test('an ended lease is a failed attempt, and no sign of a worker', () => {
  const clock = new ManualClock(0);
  const activity = new WorkerActivity(clock);
  activity.noteSettlement('mail', 'ada', { done: 0, failed: 2 });
  clock.advance(30_000);
  activity.noteEndedLease('mail');
  const { failedLastMinute, idleMs, workers } = activity.of('mail');
  assert.deepEqual([failedLastMinute, idleMs, workers.length], [3, 30_000, 1]);
});
