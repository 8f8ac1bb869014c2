import assert from 'node:assert/strict';
import { test } from 'node:test';
import { greedyCalls } from './greedy-callers.ts';
import { runLoad } from './run-load.ts';

/** Its cluster has three nodes. The soak test tries many others. */
const seed = 2;

for (const greedy of Object.keys(greedyCalls)) {
  test(`a caller who ${greedy} harms no other, and changes no result`, async () => {
    const story = await runLoad(seed, greedy);
    assert.deepEqual(story.broken, [], story.tell());
  });
}
