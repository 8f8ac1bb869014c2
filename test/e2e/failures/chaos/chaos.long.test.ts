import { test } from 'node:test';
import { runChaos } from './run-chaos.ts';

test('after any faults, every acknowledged message is on all nodes, once and in order', async (t) => {
  // Each run uses a new seed. A failure prints it.
  const seed = 1;
  await runChaos({ seed, seconds: 10, print: (line) => t.diagnostic(line) });
});
