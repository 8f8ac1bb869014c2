import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { createServer } from 'node:net';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import type { Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { grapevine } from '@grapevine/test/e2e/command.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { z } from 'zod';

const entry = join(import.meta.dirname, '../../../bin/grapevine.js');

/** Writes a configuration for `bff-mobile` on a free port and returns its path. */
async function configIn(directory: string): Promise<string> {
  await writeFile(`${directory}/key`, 'k'.repeat(40));
  const secrets = { edgeKeyFile: `${directory}/key`, clusterKeyFile: `${directory}/key` };
  const file = `${directory}/grapevine.yaml`;
  await writeFile(
    file,
    JSON.stringify({ secrets, bffMobile: { port: 0, seeds: [`http://127.0.0.1:${await lastingPort()}`] } }),
  );
  return file;
}

const readySchema = z.looseObject({ msg: z.literal('ready'), ports: z.object({ http: z.int() }) });

/** Waits until a service logs that it listens. */
async function readyLine(output: Readable): Promise<z.infer<typeof readySchema>> {
  for await (const line of createInterface({ input: output })) {
    const { success, data } = readySchema.safeParse(JSON.parse(line));
    if (success) return data;
  }
  throw new Error('the service ended before it was ready');
}

test('a service replaces the process that was started, so killing that process frees its port immediately', async () => {
  await using directory = await temporaryFolder();
  const child = spawn(entry, ['bff-mobile', '--config', await configIn(directory.path)], {
    stdio: ['ignore', 'pipe', 'inherit'],
  });
  const ended = new Promise((done) => child.once('exit', (_code, signal) => done(signal)));
  try {
    const { ports } = await readyLine(child.stdout);
    child.kill('SIGKILL');
    assert.equal(await ended, 'SIGKILL');
    const server = createServer();
    await new Promise<void>((done, reject) => server.once('error', reject).listen(ports.http, '127.0.0.1', done));
    await new Promise((done) => server.close(done));
  } finally {
    child.kill('SIGKILL');
  }
});

test('a service that gets a directory finds the files that its grapevine.yaml names there', async () => {
  await using directory = await temporaryFolder();
  const { path } = directory;
  await writeFile(`${path}/key`, 'k'.repeat(40));
  const seeds = [`http://127.0.0.1:${await lastingPort()}`];
  const config = { secrets: { edgeKeyFile: 'key', clusterKeyFile: 'key' }, bffMobile: { port: 0, seeds } };
  await writeFile(`${path}/grapevine.yaml`, JSON.stringify(config));
  const child = spawn(entry, ['bff-mobile', '--config', path], { stdio: ['ignore', 'pipe', 'inherit'] });
  try {
    await readyLine(child.stdout);
  } finally {
    child.kill('SIGKILL');
  }
});

test('a service that misses a file beside its grapevine.yaml suggests the directory', async () => {
  await using directory = await temporaryFolder();
  await writeFile(`${directory.path}/a.key`, 'k'.repeat(40));
  await writeFile(`${directory.path}/grapevine.yaml`, 'secrets: {edgeKeyFile: a.key, clusterKeyFile: a.key}');
  const { ending, stderr } = await grapevine('bff-mobile', '--config', `${directory.path}/grapevine.yaml`);
  assert.equal(ending, 1);
  assert.ok(stderr.includes(`--config ${directory.path}.`) && !stderr.includes('copy it'), stderr);
});

test('a service that cannot start prints the reason in one line', async () => {
  const { ending, stderr } = await grapevine('bff-web', '--config', '/nowhere/grapevine.yaml');
  assert.equal(ending, 1);
  assert.match(stderr, /^bff-web: Cannot read the configuration file \/nowhere\/grapevine\.yaml[^\n]*\n$/);
});

/** A parent process between the user and Grapevine, such as npm, or a Node version without `execve`. */
const launcher = 'GRAPEVINE_PARENT=$$ "$@" & wait';

test('services, and commands that run until Ctrl-C, end when their parent process is killed', async () => {
  await using directory = await temporaryFolder();
  const commands = [
    ['bff-mobile', '--config', await configIn(directory.path)],
    ['status', '--watch', '0.1', '--json', '--url', `http://127.0.0.1:${await lastingPort()}`, '--token', 'none'],
  ];
  for (const args of commands) {
    const child = spawn('sh', ['-c', launcher, 'sh', entry, ...args], { stdio: ['ignore', 'pipe', 'inherit'] });
    await new Promise((done) => child.stdout.once('readable', done));
    child.kill('SIGKILL');
    // The output ends when the last process that can write to it has ended.
    await text(child.stdout);
  }
});
