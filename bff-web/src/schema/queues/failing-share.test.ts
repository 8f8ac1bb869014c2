import assert from 'node:assert/strict';
import { test } from 'node:test';
import { failingShare, isFailing } from './failing-share.ts';

test('a group is failing from five failed attempts and a tenth of all', () => {
  for (const [failedLastMinute, doneLastMinute, ...expected] of [
    [0, 0, null, false],
    [4, 0, 1, false],
    [5, 45, 0.1, true],
    [5, 95, 0.05, false],
    [47, 31, 47 / 78, true],
  ]) {
    const activity = { failedLastMinute, doneLastMinute };
    assert.deepEqual([failingShare(activity), isFailing(activity)], expected);
  }
});
