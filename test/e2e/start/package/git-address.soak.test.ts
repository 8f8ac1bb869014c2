import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../../../tools/runner/test-files.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { HostMachine } from './host-project.ts';

test('the git address installs the same package, which also runs in one process', async () => {
  await using cache = await temporaryFolder();
  await using project = await new HostMachine(cache.path).install(`git+file://${root}`);
  const manifest = JSON.parse(await readFile(join(project.path, 'node_modules/grapevine/package.json'), 'utf8'));
  assert.equal(manifest.name, 'grapevine');
  await using cluster = await project.up('--single');
  assert.deepEqual(await project.publishAndRead(cluster), { body: { crates: 4 }, valid: true });
});
