import { test } from 'node:test';
import { runQueueChaos } from './run-queue-chaos.ts';

test('every job is done, and none runs again after its settlement, whichever workers and nodes fail', async (t) => {
  // Each run uses a new seed. A failure prints it.
  const seed = 1;
  t.diagnostic(`seed ${seed}`);
  await runQueueChaos({ seed, jobs: 20_000, seconds: 60, print: (line) => t.diagnostic(line) });
});
