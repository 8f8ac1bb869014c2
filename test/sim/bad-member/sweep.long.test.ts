import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { sweep } from '../sweep/sweep.ts';

describe('a cluster with one bad member', () => {
  it('loses nothing, brings back nothing that was erased, and heals', async () => {
    const { failures, situations } = await sweep({ from: 1, count: 10, overrides: { hasBadMember: true }, jobs: 1 });
    assert.deepEqual(failures, []);
    for (const situation of ['clock ahead', 'wrong rules', 'sound member replaced', 'body only in the archive']) {
      assert.ok(situations.has(situation), situation);
    }
  });

  it('prunes again once an operator repeats an erasure that was lost with its disk', async () => {
    const { failures } = await sweep({ from: 91_036, count: 1, overrides: { hasBadMember: true }, jobs: 1 });
    assert.deepEqual(failures, []);
  });

  it('prunes again once an operator gives up a message whose replacement was lost with its disk', async () => {
    const { failures } = await sweep({ from: 193, count: 1, overrides: { hasBadMember: true }, jobs: 1 });
    assert.deepEqual(failures, []);
  });
});
