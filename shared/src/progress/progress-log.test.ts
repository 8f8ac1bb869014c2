import assert from 'node:assert/strict';
import { test } from 'node:test';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { ManualClock } from '../ports/clock.ts';
import { ProgressLog } from './progress-log.ts';
import { StepCounter } from './step-counter.ts';

function opened() {
  const clock = new ManualClock();
  const { log, lines } = recordingLog();
  return { clock, progress: new ProgressLog(log, clock), messages: () => lines.map((line) => JSON.parse(line).msg) };
}

test('a resumed step is logged at intervals, with an end that is estimated from its new work', () => {
  const { clock, progress, messages } = opened();
  {
    using counter = new StepCounter(progress.note, 'checking entries', 2_000_000);
    counter.add(1_000_000);
    for (let second = 0; second < 12; second++) {
      clock.advance(1_000);
      counter.add(5_000);
    }
    assert.deepEqual(progress.running, [
      { step: 'checking entries', done: 1_060_000, total: 2_000_000, secondsLeft: 188 },
    ]);
  }
  assert.deepEqual(progress.running, []);
  assert.deepEqual(messages(), [
    'checking entries: 1050000 of 2000000 (52 %), about 3 min left',
    'checking entries: ended',
  ]);
});

test('a short step is not logged', () => {
  const { progress, messages } = opened();
  {
    using counter = new StepCounter(progress.note, 'checking entries', 10_000);
    counter.add(10_000);
  }
  assert.deepEqual(messages(), []);
});
