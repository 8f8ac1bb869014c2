import assert from 'node:assert/strict';
import { test } from 'node:test';
import { LastingSeverities } from './lasting-severities.ts';

test('a problem counts once its severity has lasted for 8 s without a break', () => {
  const lasting = new LastingSeverities();
  const letter = { sentence: 'a dead letter', severity: 'minor' };
  const [node, host] = ['a node is down', 'its host is down'].map((sentence) => ({ sentence, severity: 'blocking' }));
  for (const [seconds, problems, expected] of [
    [0, [letter], []],
    [8, [node, letter], [letter]],
    [13, [letter], [letter]],
    [16, [node, letter], [letter]],
    [23, [node], []],
    [24, [host], [host]],
  ]) {
    assert.deepEqual(lasting.filter(problems, seconds * 1_000), expected, `after ${seconds} s`);
  }
});
