import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { BackgroundTask } from './background-task.ts';

function taskOf(run, everyMs = 1) {
  const lines = [];
  const write = (_, line) => void lines.push(line);
  const logger = { warn: write, info: (line) => write(undefined, line) };
  return { lines, task: new BackgroundTask({ name: 'test', everyMs, run, activity: 'the test', logger }) };
}

test('a failure is logged once until the task works again', async () => {
  let runs = 0;
  const { lines, task } = taskOf(async () => {
    runs += 1;
    if (runs < 4) throw new Error('busy');
  });
  task.start();
  await until(() => runs > 5);
  await task.stop();
  assert.deepEqual(lines, ['the test failed and will be retried', 'the test works again']);
});

test('a stop waits for the run in progress, and no other follows', async () => {
  let [started, ended] = [0, 0];
  const { task } = taskOf(async (stop) => {
    started += 1;
    await new Promise((resolve) => stop.addEventListener('abort', resolve));
    ended += 1;
    return 0;
  });
  task.start(0);
  await until(() => started === 1);
  await task.stop();
  task.start(0);
  await new Promise((resolve) => setImmediate(resolve));
  assert.deepEqual([started, ended], [1, 1]);
});

test('a run can be brought forward, also while another is in progress', async () => {
  let runs = 0;
  const { task } = taskOf(async () => {
    runs += 1;
    if (runs === 2) task.hurry(0);
  }, 3_600_000);
  task.hurry(0);
  await new Promise((resolve) => setImmediate(resolve));
  assert.equal(runs, 0, 'it has not started yet');
  task.start(0);
  await until(() => runs === 1);
  task.hurry(0);
  task.hurry(3_600_000);
  await until(() => runs === 3);
  await task.stop();
});
