import assert from 'node:assert/strict';
import { test } from 'node:test';
import { FreezeWatch } from './freeze-watch.ts';

test('only writes in the first seconds after a freeze may be abandoned, however idle the process is', (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  t.mock.timers.enable({ apis: ['setInterval'] });
  const run = (seconds) => {
    for (let i = 0; i < seconds; i++) {
      nowMs += 1_000;
      t.mock.timers.tick(1_000);
    }
  };
  const freezes = new FreezeWatch();
  const verdicts = () => ['POST', 'GET'].map((method) => freezes.mayBeAbandoned({ method }));
  freezes.start();
  run(60);
  assert.deepEqual(verdicts(), [false, false]);
  for (const secondsBeforeRequest of [0, 1]) {
    nowMs += 3_000;
    run(secondsBeforeRequest);
    assert.deepEqual(verdicts(), [true, false]);
    run(5);
    assert.deepEqual(verdicts(), [false, false]);
  }
  freezes.stop();
});
