import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { AgreedClock } from './agreed-clock.ts';

const hourMs = 3_600_000;

/** The clock of a node whose peers are ahead of it by these numbers of hours. */
function among(...hours) {
  const own = new ManualClock();
  const clock = new AgreedClock(own, () => false);
  for (const [i, ahead] of hours.entries()) clock.note(`node-${i}`, own.wallMs() + ahead * hourMs);
  return { own, clock };
}

for (const [peers, behindHours, wrong] of [
  [[0], 0, []],
  [[5], 0, ['node-0']],
  [[-5], 5, ['node-0']],
  [[0, -5], 0, ['node-1']],
  [[0, 5], 0, ['node-1']],
  [[-5, -5], 5, ['self']],
  [[5, 5], 0, ['self']],
  [[0, -5, -5], 5, ['node-1', 'node-2']],
  [[0, -5, -5, -5], 5, ['self', 'node-0']],
  [[0, 0, -5, -5], 0, ['node-2', 'node-3']],
]) {
  test(`among clocks that are ${peers} hours ahead, it is ${behindHours} hours behind its own`, () => {
    const { own, clock } = among(...peers);
    own.advance(hourMs);
    assert.equal(own.wallMs() - clock.wallMs(), behindHours * hourMs);
    assert.deepEqual(
      clock.wrongClocks('self').map(({ node }) => node),
      wrong,
    );
    assert.equal(clock.isInStep, behindHours === 0 && !wrong.includes('self'));
  });
}

test('of two nodes, the one whose clock is suspect names itself', () => {
  assert.deepEqual(among(-1).clock.wrongClocks('self', true), [{ node: 'self', aheadSeconds: 3_600 }]);
});

test('a jump ahead counts only once a peer has told the same time', () => {
  const { own, clock } = among(0, 0);
  const beforeMs = own.wallMs();
  own.jumpWall(hourMs);
  assert.equal(clock.wallMs(), beforeMs);
  clock.note('node-1', own.wallMs());
  assert.equal(clock.wallMs(), beforeMs + hourMs);
});

test('nothing is old until a peer has told its time, also after all peers were forgotten', () => {
  const { clock } = among(0);
  clock.keepOnly(new Set());
  assert.deepEqual([clock.wallMs(), clock.isInStep], [0, false]);
});
