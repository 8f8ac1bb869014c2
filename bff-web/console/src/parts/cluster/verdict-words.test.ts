import assert from 'node:assert/strict';
import { test } from 'node:test';
import { verdictWords } from './verdict-words.ts';

const letter = { sentence: 'A queue has dead letters', severity: 'minor' };
const silence = { sentence: 'node-2 does not respond', severity: 'blocking' };

function shown(replicas, problems, lasting) {
  const cluster = { nodes: [], consistency: { verdict: replicas } };
  const { tone, headline } = verdictWords(cluster, { replicas, problems, finding: {}, unchecked: [] }, lasting);
  return [tone, headline];
}

test('a new problem changes neither the headline nor the tone of one that has lasted', () => {
  assert.deepEqual(shown('proven', [letter], [letter]), ['trouble', letter.sentence]);
  assert.deepEqual(shown('unreachable', [silence, letter], [letter]), ['trouble', letter.sentence]);
  assert.deepEqual(shown('unreachable', [silence, letter], [silence, letter]), ['unreachable', silence.sentence]);
});

test('a fork does not wait', () => {
  assert.deepEqual(shown('forked', [silence], []), ['forked', 'Replicas have different histories']);
});
