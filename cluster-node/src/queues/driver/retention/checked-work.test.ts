import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { noWork } from '../../../retention/unfinished-work.ts';
import { CheckedWork } from './checked-work.ts';

/** A voter with two messages and no groups. The other voters have `sizes` entries of a second log. */
function voterAmong(sizes) {
  const node = { flushed: new Map([['a', 2]]), sizes, surveys: 0, clock: new ManualClock() };
  const survey = async () => {
    node.surveys++;
    return { vectors: node.sizes.map((size) => new Map([['b', size]])), needed: 1 };
  };
  const parts = { work: noWork, flushed: () => node.flushed, survey, clock: node.clock };
  const work = new CheckedWork(parts);
  /** As retention asks. */
  const mayErase = async (seq) => {
    const isNeeded = () => work.isNeeded('jobs', { origin: 'a', seq });
    return !isNeeded() || ((await work.catchUp()) && !isNeeded());
  };
  return { node, work, mayErase };
}

test('messages can be erased once this node has what a majority had after it got them', async () => {
  const { node, work, mayErase } = voterAmong([5, 9]);
  assert.deepEqual([await work.catchUp(), node.surveys], [false, 0]);
  assert.equal(await mayErase(1), false);
  node.flushed.set('a', 3).set('b', 5);
  node.sizes = [7, 9];
  assert.deepEqual([await mayErase(1), node.surveys], [true, 1]);
  node.flushed.set('b', 7);
  assert.deepEqual([await mayErase(2), await mayErase(0), node.surveys], [false, true, 1]);
  node.clock.advance(500);
  assert.deepEqual([await mayErase(2), node.surveys], [true, 2]);
});

test('a node that is cut off soon stops erasing, because the others may create their first group', async () => {
  const { node, mayErase } = voterAmong([0]);
  assert.equal(await mayErase(1), true);
  node.sizes = [];
  node.clock.advance(10_000);
  await assert.rejects(mayErase(1), { code: 'NO_QUORUM' });
});

test('a node that stays behind says why it erases nothing, and erases once it has caught up', async () => {
  const { node, mayErase } = voterAmong([5]);
  assert.equal(await mayErase(1), false);
  node.clock.advance(10_000);
  // Each time, or the log would say that retention works again.
  for (let i = 0; i < 2; i++)
    await assert.rejects(mayErase(1), { code: 'UNAVAILABLE', message: /catches up or has a fork/ });
  node.flushed.set('b', 5);
  node.clock.advance(10_000);
  assert.equal(await mayErase(1), true);
});

test('a new node does not conclude from its own few entries that there are no work queues', async () => {
  assert.equal(await voterAmong([5]).mayErase(1), false);
});
