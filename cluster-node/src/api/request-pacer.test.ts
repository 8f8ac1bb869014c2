import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { RequestPacer } from './request-pacer.ts';

/** Returns a pacer, and the numbers of the requests that have begun. Each spends its time in a microtask. */
function start() {
  const clock = new ManualClock();
  const pacer = new RequestPacer(clock);
  const begun = [];
  let sent = 0;
  const send = (ms) => {
    const number = sent++;
    pacer.admit(() => {
      begun.push(number);
      queueMicrotask(() => clock.advance(ms));
    });
    // Requests arrive in separate callbacks, between which Node runs the promises.
    return Promise.resolve();
  };
  /** Returns how many requests begin in the next turn that begins any. */
  const nextGroup = async () => {
    const before = begun.length;
    while (begun.length === before) await nextTurn();
    await nextTurn();
    return begun.length - before;
  };
  return { pacer, begun, send, nextGroup };
}

test('requests begin at once until the turn has taken 10 ms, and as many in each further turn', async () => {
  const { begun, send, nextGroup } = start();
  for (let i = 0; i < 15; i++) await send(2);
  assert.equal(begun.length, 5);
  assert.deepEqual([await nextGroup(), await nextGroup()], [5, 5]);
});

test('while requests wait, the turn after a new connection has only 2 ms', async () => {
  const { pacer, begun, send, nextGroup } = start();
  pacer.connectionAccepted();
  for (let i = 0; i < 22; i++) await send(1);
  assert.equal(begun.length, 10);
  pacer.connectionAccepted();
  assert.deepEqual([await nextGroup(), await nextGroup()], [2, 10]);
});

test('every request begins once and in order, whenever requests and connections arrive', async () => {
  for (let seed = 1; seed <= 50; seed++) {
    const random = new SeededRandom(seed);
    const { pacer, begun, send } = start();
    const count = 300;
    for (let i = 0; i < count; i++) {
      await send(random.below(3) === 0 ? random.below(15) : 0);
      if (random.below(10) === 0) pacer.connectionAccepted();
      if (random.below(seed) === 0) await nextTurn();
    }
    for (let turn = 0; turn < 3 * count; turn++) await nextTurn();
    assert.deepEqual(begun, [...Array(count).keys()], `seed ${seed}`);
  }
});
