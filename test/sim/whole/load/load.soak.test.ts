import assert from 'node:assert/strict';
import { test } from 'node:test';
import { greedyCalls } from './greedy-callers.ts';
import { runLoad } from './run-load.ts';

for (const greedy of Object.keys(greedyCalls)) {
  test(`a caller who ${greedy} harms no other in clusters of any size and speed`, async () => {
    for (let seed = 1; seed <= 10; seed++) {
      const story = await runLoad(seed, greedy);
      assert.deepEqual(story.broken, [], story.tell());
    }
  });
}
