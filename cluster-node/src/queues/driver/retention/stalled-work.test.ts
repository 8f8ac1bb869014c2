import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unlessStalled } from './stalled-work.ts';

test('a node without room for copies first stops waiting for the voters, and later for its groups', async () => {
  let stalledMs: number | undefined;
  const work = unlessStalled({
    known: { isNeeded: (topic) => topic === 'jobs' },
    checked: { isNeeded: () => true, catchUp: () => Promise.reject(new Error('behind')) },
    stalledMs: () => stalledMs,
  });
  const needed = () => ['jobs', 'events'].filter((topic) => work.isNeeded(topic, { origin: 'a', seq: 0 }));
  assert.deepEqual(needed(), ['jobs', 'events']);
  await assert.rejects(work.catchUp());
  stalledMs = 0;
  assert.deepEqual(needed(), ['jobs']);
  assert.equal(await work.catchUp(), false);
  stalledMs = 60_000;
  assert.deepEqual(needed(), []);
});
