import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { test } from 'node:test';
import { spawnGrapevine } from '../e2e/command.ts';
import { freeBasePort } from '../fixtures/free-base-port.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

/** Receives like systemd: prints each message of a Unix datagram socket, which Node cannot open. */
const receiver = `
  use Socket; $| = 1;
  socket(S, AF_UNIX, SOCK_DGRAM, 0) && bind(S, sockaddr_un($ARGV[0])) or die $!;
  print "listening\\n";
  while (defined recv(S, $_, 4096, 0)) { print "$_\\n" }`;

/** Starts `grapevine` as systemd does, with a socket for its messages. */
async function startUnder(directory: string, args: readonly string[]) {
  const socket = join(directory, 'notify');
  const systemd = spawn('perl', ['-e', receiver, socket], { stdio: ['ignore', 'pipe', 'inherit'] });
  const messages = createInterface({ input: systemd.stdout })[Symbol.asyncIterator]();
  /** Returns the next message, by default about a state. systemd-notify also sends synchronisation requests. */
  const next = async (skipped = /^(BARRIER|WATCHDOG)=/): Promise<string | undefined> => {
    for (;;) {
      const { value, done } = await messages.next();
      if (done === true || !skipped.test(value)) return value;
    }
  };
  assert.equal(await next(), 'listening');
  const { child, ended } = spawnGrapevine(args, { NOTIFY_SOCKET: socket, WATCHDOG_USEC: '1000000' });
  child.stdout.resume();
  child.stderr.resume();
  return {
    next,
    child,
    /** Checks that the program ends by itself without further messages. */
    async end(): Promise<void> {
      assert.equal(await ended, 0);
      systemd.kill();
      assert.equal(await next(), undefined);
    },
    [Symbol.dispose]: () => {
      child.kill('SIGKILL');
      systemd.kill();
    },
  };
}

test('a service reports its states to systemd once, also with worker processes', async () => {
  await using directory = await temporaryFolder();
  await writeFile(join(directory.path, 'key'), 'k'.repeat(40));
  const key = { kty: 'oct', alg: 'HS256', kid: 'one', k: Buffer.alloc(32, 7).toString('base64url') };
  await writeFile(join(directory.path, 'jwks.json'), JSON.stringify({ keys: [key] }));
  const settings = {
    secrets: { edgeKeyFile: 'key' },
    gateway: { port: 0, adminPort: 0, workers: 2, auth: { jwksFile: 'jwks.json' } },
  };
  await writeFile(join(directory.path, 'grapevine.yaml'), JSON.stringify(settings));
  using service = await startUnder(directory.path, ['gateway', '--config', directory.path]);
  assert.equal(await service.next(), 'READY=1', 'when it listens');
  service.child.kill('SIGHUP');
  assert.equal(await service.next(), 'RELOADING=1');
  assert.equal(await service.next(), 'READY=1', 'after the reload');
  assert.equal(await service.next(/^BARRIER=/), 'WATCHDOG=1');
  service.child.kill('SIGTERM');
  assert.equal(await service.next(), 'STOPPING=1');
  await service.end();
});

test('a cluster in one process reports its states as well', async () => {
  await using directory = await temporaryFolder();
  const args = [
    'up',
    '--single',
    '--data-dir',
    join(directory.path, 'data'),
    '--base-port',
    `${await freeBasePort(1)}`,
  ];
  using cluster = await startUnder(directory.path, args);
  assert.equal(await cluster.next(), 'READY=1');
  assert.equal(await cluster.next(/^BARRIER=/), 'WATCHDOG=1');
  cluster.child.kill('SIGTERM');
  assert.equal(await cluster.next(), 'STOPPING=1');
  await cluster.end();
});
