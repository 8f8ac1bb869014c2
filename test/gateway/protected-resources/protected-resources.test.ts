/** No generated request without a credential reaches a protected resource of Express. `SEED=7` tries other cases. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { run } from './run.ts';
import { startExpress } from './servers/express.ts';

test('the rules of generated routes hold for what Express serves', async () => {
  await using folder = await temporaryFolder();
  await using server = await startExpress(folder.path);
  const { problems } = await run(server, { seed: Number(process.env['SEED'] ?? 1), requests: 800 });
  assert.ok(problems.length === 0, problems.join('\n\n'));
});
