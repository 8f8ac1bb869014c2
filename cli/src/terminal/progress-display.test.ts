import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ProgressDisplay } from './progress-display.ts';

/** What the display writes for work of 20 s. */
function written(columns) {
  const texts = [];
  let nowMs = 0;
  {
    using display = new ProgressDisplay({ write: (text) => texts.push(text), colour: false, columns }, () => nowMs);
    for (; nowMs < 20_000; nowMs += 5_000) display.note({ step: 'copying', done: nowMs / 1_000, total: 20 });
  }
  return texts;
}

test('a terminal gets one line that changes and is cleared, and a pipe gets a line every ten seconds', () => {
  assert.deepEqual(written(80).slice(-2), ['\r\x1b[Kcopying: 15 of 20 (75 %), about 5 s left', '\r\x1b[K']);
  assert.deepEqual(written(undefined), ['copying: 10 of 20 (50 %), about 10 s left\n']);
});
