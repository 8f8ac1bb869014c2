import assert from 'node:assert/strict';
import { test } from 'node:test';
import { GrapevineError } from '../errors/grapevine-error.ts';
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

test('a letter that was often refused can be repeated some seconds later', async () => {
  const settled = [];
  const queues = {
    inspect: async () => ({ depth: 1, maxAttempts: 1_000 }),
    lease: async () => ({ jobs: [{ receipt: 'a', attempt: 20, message: { id: 'a', key: null, headers: {} } }] }),
    settle: async (_caller, _group, { settlements }) => settled.push(...settlements),
  };
  const publish = () => Promise.reject(new GrapevineError('FORBIDDEN', 'No.'));
  await redrive({ queues, publish }, ada, 'jobs');
  assert.deepEqual(settled, [{ outcome: 'retry', receipt: 'a', reason: 'No.', delayMs: 10_000 }]);
});
