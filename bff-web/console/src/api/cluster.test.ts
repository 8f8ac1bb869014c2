import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lagOf } from './cluster.ts';

test('the lag of a node counts only what it lacks, even if the other node lacks something too', () => {
  const lags = (lackedByA, lackedByB, state) => {
    const nodes = [
      { name: 'a', messages: 50 + lackedByB },
      { name: 'b', messages: 50 + lackedByA },
    ];
    const cluster = { nodes, consistency: { pairs: [{ a: 'a', b: 'b', state, by: lackedByA + lackedByB }] } };
    return [lagOf(cluster, 'a'), lagOf(cluster, 'b')];
  };
  assert.deepEqual(lags(7, 0, 'behind'), [7, 0]);
  assert.deepEqual(lags(0, 7, 'ahead'), [0, 7]);
  assert.deepEqual(lags(1, 90_000, 'diverged'), [1, 90_000]);
});
