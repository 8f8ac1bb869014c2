import assert from 'node:assert/strict';
import { test } from 'node:test';
import { spaceWarnings, whenFull } from './space-words.ts';

test('says when a disk is full, and warns two weeks before', () => {
  for (const [roomBytes, growthBytesPerDay, daysUntilFull, words, warnings] of [
    [null, 1, null, 'unknown', 0],
    [1, null, null, 'measuring', 0],
    [1, -1, null, 'not growing', 0],
    [0, null, 0, 'now', 1],
    [1, 20, 0.05, 'within 2 hours', 1],
    [3, 2, 1.5, 'in 36 hours', 1],
    [139, 10, 13.9, 'in 13 days', 1],
    [14, 1, 14, 'in 14 days', 0],
    [366, 1, 366, 'in over a year', 0],
  ]) {
    const disk = { roomBytes, growthBytesPerDay, daysUntilFull };
    assert.deepEqual([whenFull(disk), spaceWarnings([{ name: 'a', disk, pruning: null }]).length], [words, warnings]);
  }
});
