import assert from 'node:assert/strict';
import { test } from 'node:test';
import { Lag } from './lag.ts';

/** Plays one round per second: `.` is calm, `s` streams, `x` has no peers, and `_` is frozen. `S` is far behind. */
function play(rounds) {
  const lag = new Lag();
  const review = (round, second) =>
    round !== '_' && lag.review({ isStreaming: round === 's', hasPeers: round !== 'x' }, 1_000 * second);
  return [...rounds.toLowerCase()].map((round, second) => (review(round, second) ? 'S' : round)).join('');
}

for (const [what, rounds] of Object.entries({
  'a node that joins is far behind at once': 'x.SS.SS',
  'a node that was cut off is far behind at once': '....x.SS',
  'a node that was frozen is far behind at once': '....______.SS',
  'bursts do not make a node far behind': '....ssss.ssss.ssss',
  'a node that cannot keep up becomes far behind, until it is calm': '....sssssSS.S...ss',
})) {
  test(what, () => assert.equal(play(rounds), rounds));
}
