import assert from 'node:assert/strict';
import { test } from 'node:test';
import { MajoritySync } from './majority-sync.ts';

const job = { origin: 'b', seq: 4 };
const vote = (requestId, sizes, isRecovering = false) => ({
  requestId,
  agreed: [],
  vector: new Map(Object.entries(sizes)),
  isRecovering,
});

function owner(voters = ['a', 'b', 'c']) {
  const applied = new Map([['b', 5]]);
  return { applied, sync: new MajoritySync(voters, applied) };
}

test('a job waits until the owner has what a majority had after the job arrived', () => {
  const { applied, sync } = owner();
  assert.deepEqual([sync.hasPredecessorsOf(job), sync.needsVotes], [false, true]);
  sync.asked(7);
  assert.equal(sync.needsVotes, false);
  sync.report('c', vote(7, { c: 2 }));
  assert.deepEqual([sync.review(), sync.hasPredecessorsOf(job)], [false, false]);
  // Later reports must not move the goal, or a steady flow of messages would halt the group.
  sync.report('c', vote(8, { c: 9 }));
  applied.set('c', 2).set('b', 6);
  assert.deepEqual([sync.review(), sync.hasPredecessorsOf(job), sync.needsVotes], [true, true, false]);
  assert.equal(sync.hasPredecessorsOf({ origin: 'b', seq: 5 }), false);
});

test('no vote counts that is older than the job, or from a voter without its data, or from another node', () => {
  const { sync } = owner();
  sync.asked(7);
  sync.report('b', vote(6, {}));
  sync.report('c', vote(7, {}, true));
  sync.report('d', vote(7, {}));
  assert.equal(sync.review(), false);
});

test('of five voters, two others have to report', () => {
  const { sync } = owner(['a', 'b', 'c', 'd', 'e']);
  sync.asked(1);
  sync.report('b', vote(1, {}));
  assert.equal(sync.review(), false);
  sync.report('e', vote(2, {}));
  assert.equal(sync.review(), true);
});

test('one of two voters asks nobody', () => {
  const { sync } = owner(['a', 'b']);
  assert.deepEqual([sync.hasPredecessorsOf(job), sync.needsVotes], [true, false]);
});
