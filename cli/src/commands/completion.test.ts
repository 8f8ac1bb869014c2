import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { runCommand } from './command.fixture.ts';

async function wordsAfter(...words: readonly string[]): Promise<string[]> {
  const { code, stdout } = await runCommand(['complete', '--', ...words]);
  assert.equal(code, 0);
  return stdout.split('\n').flatMap((line) => line.split('\t')[0] || []);
}

test('completes commands, options and values', async () => {
  assert.deepEqual(await wordsAfter('st'), ['status']);
  assert.deepEqual(await wordsAfter('config', ''), ['check', 'schema', 'help']);
  assert.deepEqual(await wordsAfter('status', '--w'), ['--watch']);
  assert.deepEqual(await wordsAfter('token', '--subject', 'ada', '--al'), ['--alg']);
  assert.deepEqual(await wordsAfter('token', '--alg', ''), ['EdDSA', 'HS256']);
  assert.deepEqual(await wordsAfter('completion', 'z'), ['zsh']);
  const all = await wordsAfter('');
  assert.ok(all.includes('publish') && !all.includes('complete'), `${all}`);
});

test('free text and file names are left to the shell', async () => {
  for (const words of [
    ['publish', ''],
    ['publish', 'topic', ''],
    ['status', '--url', ''],
    ['up', '--config', 'st'],
  ]) {
    assert.deepEqual(await wordsAfter(...words), [], words.join(' '));
  }
});

test("completes the names of the local cluster's nodes", async () => {
  await using directory = await temporaryFolder();
  const http = 'http://127.0.0.1:1';
  const processes = ['node-1', 'node-2'].map((name) => ({ name, pid: 1, http, udp: '127.0.0.1:2' }));
  const tokens = { web: '', mobile: '', operator: '' };
  const content = {
    gateway: http,
    admin: http,
    console: http,
    tokens,
    processes: [...processes, { name: 'gateway', pid: 1, http }],
  };
  await writeFile(join(directory.path, 'cluster.json'), JSON.stringify(content));
  const env = { GRAPEVINE_DATA_DIR: directory.path };
  const { stdout } = await runCommand(['complete', '--', 'compare', 'node-1', ''], { env });
  assert.equal(stdout, 'node-1\t\nnode-2\t\n');
  for (const flag of [['--data-dir', directory.path], [`--data-dir=${directory.path}`]]) {
    assert.deepEqual(await wordsAfter('compare', ...flag, ''), ['node-1', 'node-2']);
  }
});
