import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { guardCrashes } from './crash-guard.ts';

test('a node that has stopped does not remove the marker of the next start', async (t) => {
  await using directory = await temporaryFolder();
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const start = guardCrashes(
    async () => ({ parts: [] }),
    async () => false,
  );
  const config = { node: { dataDir: directory.path } };
  const first = await start(config);
  t.mock.timers.tick(50_000);
  for (const part of first.parts) await part.stop();
  await start(config);
  t.mock.timers.tick(20_000);
  // A removal that the timers have begun ends before these two later calls do.
  const other = join(directory.path, 'other');
  await writeFile(other, '');
  await rm(other);
  assert.ok(existsSync(join(directory.path, 'starting')));
});
