import assert from 'node:assert/strict';
import { it } from 'node:test';
import { NudgeFanout } from './nudge-fanout.ts';

it('nudges all peers of a small cluster about own entries, and sometimes a few about entries of others', () => {
  const fanout = new NudgeFanout(2);
  const sizes = [0, 1, 49, 50, 99, 100].map((nowMs) => fanout.peerCount(15, false, nowMs));
  assert.deepEqual(sizes, [2, 0, 0, 2, 0, 2]);
  assert.equal(fanout.peerCount(15, true, 101), 15);
});

it('relays every nudge in a large cluster, where the origin cannot reach all peers', () => {
  const fanout = new NudgeFanout(2);
  const sizes = [0, 1, 2].map((nowMs) => fanout.peerCount(100, false, nowMs));
  assert.deepEqual(sizes, [7, 7, 7]);
  assert.equal(fanout.peerCount(100, true, 3), 8);
});
