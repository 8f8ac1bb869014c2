import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ada } from './cluster-client.fixture.ts';
import { redrive } from './dead-letters.ts';

test('dead letters that arrive during a redrive are counted correctly', async () => {
  const jobs = ['a', 'b', 'c'].map((id) => ({ receipt: id, message: { id, key: null, headers: {} } }));
  const depths = [1, 2];
  const queues = {
    inspect: async () => ({ depth: depths.shift(), maxAttempts: 1_000 }),
    lease: async () => ({ jobs }),
    settle: async () => {},
  };
  const result = await redrive({ queues, publish: async () => {} }, ada, 'jobs');
  assert.deepEqual(result, { redriven: 3, refused: [], remaining: 2 });
});
