import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { symlink } from 'node:fs/promises';
import { delimiter, join, resolve } from 'node:path';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';

const entry = resolve(import.meta.dirname, '../../../bin/grapevine.js');

test('bash completes a command at Tab in a terminal', async () => {
  await using directory = await temporaryFolder();
  await symlink(entry, join(directory.path, 'grapevine'));
  const bash = 'bash --noprofile --norc -i';
  const terminal = spawn('script', ['--quiet', '--return', '--command', bash, '/dev/null'], {
    env: { ...process.env, PATH: `${directory.path}${delimiter}${process.env['PATH']}`, TERM: 'dumb' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  terminal.stdin.end(
    'source <(grapevine completion bash)\ngrapevine verif\t--help\ngrapevine token --alg H\t--json\nexit\n',
  );
  const shown = await text(terminal.stdout);
  assert.match(shown, /^Usage: grapevine verify /m, shown);
  assert.match(shown, /grapevine token --alg HS256 --json/, shown);
});
