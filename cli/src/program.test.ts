import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { fakeGateway, runCommand, sendJson } from './commands/command.fixture.ts';

test('says where options of commands belong', async () => {
  for (const option of ['--url', '--data-dir', '--json']) {
    const { code, stderr } = await runCommand([`${option}=x`, 'status']);
    assert.equal(code, 64);
    assert.match(stderr, new RegExp(`${option} belongs after the command: .+ COMMAND ${option} …`));
  }
});

test('a value that looks like the option for the version is a value', async () => {
  await using gateway = await fakeGateway((_request, response) => sendJson(response, 201, { id: 'job' }));
  for (const key of ['-V', '-Vx3', '--version']) {
    const { stdout } = await runCommand(['queue', 'add', 'reports', 'x', '--key', key, ...gateway.target]);
    assert.deepEqual([stdout, gateway.requests.at(-1)?.body.key], ['job\n', key]);
  }
  for (const args of [['-V'], ['status', '--version'], ['queue', 'list', '--version']]) {
    assert.match((await runCommand([...args, ...gateway.target])).stdout, /^\d+\.\d+\.\d+/);
  }
});

test('commands that handle Ctrl-C stop while the gateway hangs', async () => {
  for (const [args, code, stderr] of [
    [['status', '--watch'], 2, ''],
    [['messages', 'hello'], 1, 'grapevine: stopped before the last message.\n'],
    [['tail', 'hello'], 0, ''],
  ]) {
    const stop = new AbortController();
    await using gateway = await fakeGateway(() => stop.abort());
    const result = await runCommand([...args, ...gateway.target], { signal: stop.signal });
    assert.deepEqual(result, { code, stdout: '', stderr });
  }
});

test('with a gateway and a token, the file of the local cluster does not matter', async () => {
  await using directory = await temporaryFolder();
  await writeFile(`${directory.path}/cluster.json`, '{');
  await using gateway = await fakeGateway((_request, response) => sendJson(response, 200, { items: [] }));
  const { code, stderr } = await runCommand(['schema', 'list', '--data-dir', directory.path, ...gateway.target]);
  assert.deepEqual([code, stderr], [0, '']);
});
