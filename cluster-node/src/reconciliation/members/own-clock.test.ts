import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OwnClock } from './own-clock.ts';

const hour = 3_600_000;

/**
 * Each step is a comparison with the other members, or `jump`. Returns by how much the clock then is found to be wrong.
 */
function wrongAfter(...steps) {
  let wallMs = 0;
  const clock = new OwnClock({ wallMs: () => wallMs, monotonicMs: () => 0 });
  for (const step of steps) {
    if (step === 'jump') wallMs += hour;
    else clock.compare(step);
  }
  return clock.wrongByMs;
}

test('a clock is wrong if most members are on the same side of it', () => {
  assert.equal(wrongAfter([hour, hour]), hour);
  assert.equal(wrongAfter([0, 0], [-hour, -hour, -hour, 0]), -hour);
  assert.equal(wrongAfter([hour, 0]), undefined);
  assert.equal(wrongAfter([hour, -hour]), undefined);
  assert.equal(wrongAfter([29_000, 29_000]), undefined);
});

test('of two clocks, the one that has jumped is wrong, or else one that starts behind', () => {
  assert.equal(wrongAfter([0], [-hour]), undefined);
  assert.equal(wrongAfter([0], 'jump', [hour]), hour);
  assert.equal(wrongAfter([-hour]), -hour);
  assert.equal(wrongAfter([hour]), undefined);
  assert.equal(wrongAfter([hour, hour], [hour]), hour);
  assert.equal(wrongAfter([-hour], []), undefined, 'the other node was stopped');
});

test('being cut off makes a clock neither wrong nor right', () => {
  assert.equal(wrongAfter([0, 0], 'jump', []), undefined);
  assert.equal(wrongAfter([hour, hour], []), hour);
  assert.equal(wrongAfter([-hour, -hour], 'jump', []), undefined, 'it was corrected');
});

test('machines that are suspended together stay right', () => {
  assert.equal(wrongAfter([0], 'jump', [0], [-hour]), undefined);
});
