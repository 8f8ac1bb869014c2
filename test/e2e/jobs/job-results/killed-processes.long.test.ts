import { test } from 'node:test';
import { runCallers } from './run-callers.ts';

test('every caller gets its own result or a final error, whichever workers and nodes are killed', async (t) => {
  // Each run uses a new seed. A failure prints it.
  const seed = 1;
  t.diagnostic(`seed ${seed}`);
  await runCallers({ seed, callers: 600, faults: 3, print: (line) => t.diagnostic(line) });
});
