/** `grapevine/testing` from the sources. `test/e2e/start/package/` runs it from the package, on the machine's Node. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { connect } from '@grapevine/client/connect.ts';
import { decodeJwt } from 'jose';
import { startGrapevine } from '../../../bin/package/testing.ts';
import { isAlive } from '../../fixtures/is-alive.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';

const pidOf = (dataDir) => JSON.parse(readFileSync(join(dataDir, 'cluster.json'), 'utf8')).processes[0].pid;

/** Runs a test program of its own, with `startGrapevine` imported, and with its temporary files in `folder`. */
function run(program, directory) {
  const start = `import { startGrapevine } from '${import.meta.resolve('../../../bin/package/testing.ts')}';`;
  const child = spawn(process.execPath, ['--input-type=module', '--eval', `${start}${program}`], {
    detached: true,
    env: { ...process.env, TMPDIR: directory, GRAPEVINE_GATEWAY__UNKNOWN_OPTION: '1' },
    stdio: ['pipe', 'pipe', 'inherit'],
  });
  const ended = once(child, 'exit');
  const printed = Promise.race([once(createInterface(child.stdout), 'line'), ended]).then(([line]) => line);
  return { child, ended, printed };
}

test('a server has the configuration, signs tokens for it, and is gone at the end of its scope', async (t) => {
  const server = await startGrapevine({ config: { gateway: { auth: { audience: 'shop' } } } });
  const pid = pidOf(server.dataDir);
  {
    await using _stopped = server;
    const clock = t.mock.method(Date, 'now', () => 0);
    const token = await server.token({ subject: 'ada', scope: 'messages:read messages:post', claims: { ward: '4' } });
    clock.mock.restore();
    assert.partialDeepStrictEqual(decodeJwt(token), { aud: 'shop', ward: '4' });
    const ada = connect({ url: server.url, token });
    const { id } = await ada.publish('orders', 4, { key: 'k' });
    const operator = connect({ url: server.url, token: await server.token() });
    assert.partialDeepStrictEqual(await operator.message(id), { author: 'ada', key: '~ada~k' });
    await assert.rejects(ada.revocations(), { code: 'FORBIDDEN' });
  }
  assert.deepEqual([isAlive(pid), existsSync(dirname(server.dataDir))], [false, false]);
  await assert.rejects(server.token(), /has stopped/);
  await server.stop();
});

test('an invalid configuration is the error of the start, and leaves nothing behind', async () => {
  await using directory = await temporaryFolder();
  const program =
    'await startGrapevine({ config: { gatway: {} } }).catch(({ message }) => console.log(JSON.stringify(message)));';
  const { printed, ended } = run(program, directory.path);
  assert.match(await printed, /did not start.*gatway/);
  assert.deepEqual([await ended, readdirSync(directory.path)], [[0, null], []]);
});

test('nothing stays behind when the whole process group of a test is killed', async () => {
  await using directory = await temporaryFolder();
  const { child, printed } = run(
    'console.log((await startGrapevine()).dataDir); process.stdin.resume();',
    directory.path,
  );
  const pid = pidOf(await printed);
  process.kill(-child.pid, 'SIGKILL');
  await until('server and directory are gone', () => !isAlive(pid) && readdirSync(directory.path).length === 0);
});

test('a test that forgets to stop its server ends, and so does the server', async () => {
  await using directory = await temporaryFolder();
  const { ended } = run('await (await startGrapevine()).token();', directory.path);
  assert.deepEqual(await ended, [0, null]);
  await until('the directory is gone', () => readdirSync(directory.path).length === 0);
});
