import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { root } from '../../tools/runner/test-files.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const read = (path: string): string => readFileSync(join(root, path), 'utf8');

test('systemd accepts the units, and Grapevine their variables', async () => {
  await using directory = await temporaryFolder();
  const program = join(root, 'bin/grapevine.js');
  const units = ['grapevine.service', 'grapevine@.service'];
  for (const unit of units) {
    const text = read(`deploy/systemd/${unit}`);
    // systemd checks that the program exists. It is installed on servers only.
    await writeFile(join(directory.path, unit), text.replace(/^ExecStart=grapevine /m, `ExecStart=${program} `));
    const [, variables = ''] = /^Environment=(.*)$/m.exec(text) ?? [];
    loadConfig({ environment: parseEnv(variables.replaceAll(' ', '\n')) });
  }
  const paths = ['grapevine.service', 'grapevine@node.service', 'grapevine@serve.service'].map((unit) =>
    join(directory.path, unit),
  );
  const { status, stderr } = spawnSync('systemd-analyze', ['verify', '--man=no', ...paths], { encoding: 'utf8' });
  assert.deepEqual({ status, stderr }, { status: 0, stderr: '' });
});
