/** No generated request without a credential reaches a protected resource of any server. `SEED=7` tries other cases. */
import assert from 'node:assert/strict';
import process from 'node:process';
import { test } from 'node:test';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { run } from './run.ts';
import { allServers } from './servers/all-servers.ts';

for (const [name, start] of Object.entries(allServers)) {
  // http-server is there for bodies and letter case. It reads paths much as Flask does.
  const requests = name === 'http-server' ? 2_500 : 5_000;
  test(`the rules of generated routes hold for what ${name} serves`, async () => {
    await using folder = await temporaryFolder();
    await using server = await start(folder.path);
    const { problems } = await run(server, { seed: Number(process.env['SEED'] ?? 1), requests });
    assert.ok(problems.length === 0, problems.join('\n\n'));
  });
}
