import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unlessStalled } from './stalled-work.ts';

test('a node without room for copies waits for no entries of voters, and keeps a job until another member has erased it', async () => {
  let isStalled = false;
  let vote = {};
  const work = unlessStalled({
    told: { isNeeded: (topic) => topic === 'jobs' },
    checked: { isNeeded: () => true, expire: async () => false, catchUp: () => Promise.reject(new Error('behind')) },
    isStalled: () => isStalled,
    poll: async () => ({ endSeq: 1, votesOn: () => [vote] }),
  });
  const needed = () => ['jobs', 'events'].filter((topic) => work.isNeeded(topic, { origin: 'a', seq: 0 }));
  assert.deepEqual(needed(), ['jobs', 'events']);
  await assert.rejects(work.catchUp());
  isStalled = true;
  assert.deepEqual(needed(), ['jobs']);
  assert.equal(await work.catchUp(), false);
  for (const [copy, branch, kept] of [
    ['kept', 'same', ['jobs']],
    ['no-response', 'unproven', ['jobs']],
    ['unverified-hash-only', 'same', ['jobs']],
    ['confirmed-hash-only', 'unproven', ['jobs']],
    ['confirmed-hash-only', 'same', []],
  ]) {
    vote = { copy, branch };
    assert.equal(await work.expire([{ topic: 'jobs', origin: 'a', seq: 0 }]), kept.length === 0);
    assert.deepEqual(needed(), kept);
  }
});
