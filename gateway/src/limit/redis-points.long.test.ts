import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import type { RedisLimitsConfig } from '@grapevine/shared/config/schema.ts';
import type { TlsFiles } from '@grapevine/shared/http/mutual-tls.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { Relay } from '@grapevine/test/fixtures/relay.ts';
import { RedisServer } from '@grapevine/test/fixtures/servers/redis-server.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import type { CountedIn } from './point-store.ts';
import { RedisPoints } from './redis-points.ts';

const rate = { perSecond: 5, burst: 5 };

function tlsArguments({ certFile, keyFile, caFile }: TlsFiles): string[] {
  return ['--tls-cert-file', certFile, '--tls-key-file', keyFile, '--tls-ca-cert-file', caFile];
}

/**
 * Waits until the points are counted in `expected`, with a Redis that was started with `settings`, and returns the log.
 */
async function countedIn(
  expected: CountedIn,
  settings: readonly string[],
  { user = '', ...options }: { readonly user?: string } & Partial<RedisLimitsConfig> = {},
): Promise<string> {
  const redis = await RedisServer.start(...settings);
  const logged: string[] = [];
  const destination = { write: (line: string): void => void logged.push(line) };
  const log = createLogger({ name: 'test', level: 'info', destination });
  // Only for busy machines.
  const url = redis.url.replace('//', `//${user}@`);
  const points = await RedisPoints.open({ url, timeoutMs: 5_000, gateways: 1, ...options }, log);
  try {
    const store = points.open('principal', rate, 100);
    await until(`points are counted in ${expected}`, async () => {
      const { granted } = await store.take(crypto.randomUUID(), 1, 0);
      return granted === 1 && points.countedIn === expected;
    });
    if (expected === 'redis') assert.match(await redis.ask('KEYS *principal*'), /^\*[1-9]/);
    return logged.join('');
  } finally {
    points.stop();
    await redis.stop();
  }
}

test('points are counted in a Redis or proxy without HELLO and CLIENT, as before version 6', async () => {
  await countedIn('redis', ['--rename-command', 'HELLO', '', '--rename-command', 'CLIENT', '']);
});

test('the log says why a Redis that responds cannot be used', async () => {
  assert.match(await countedIn('insurance', ['--requirepass', 'secret']), /"reason":"NOAUTH/);
  assert.match(await countedIn('insurance', ['--rename-command', 'EVAL', '']), /unknown command 'EVAL'/);
});

test('a user of Redis needs few permissions, and signs in with the name in the URL and the password in the file', async () => {
  await using directory = await temporaryFolder();
  const passwordFile = join(directory.path, 'password');
  await writeFile(passwordFile, 'secret\r\n');
  const permissions = ['~grapevine:*', '+ping', '+eval', '+set', '+incrby', '+pttl', '+expire'];
  await countedIn('redis', ['--user', 'edge', 'on', '>secret', ...permissions], { user: 'edge', passwordFile });
});

test('connects with certificates; without one, the log says what is missing', async () => {
  await using directory = await temporaryFolder();
  const authority = new CertificateAuthority(directory.path, 'authority');
  const { caFile } = authority;
  const port = await lastingPort();
  const settings = ['--tls-port', String(port), ...tlsArguments(authority.issue('redis'))];
  const url = `rediss://127.0.0.1:${port}`;
  await countedIn('redis', settings, { url, tls: authority.issue('gateway') });
  assert.match(await countedIn('insurance', settings, { url, tls: { caFile } }), /tls\.certFile/);
});

for (const fate of ['a replica', 'silent']) {
  test(`after a failover, a connection whose server has become ${fate} is replaced`, async (context) => {
    const [old, next] = await Promise.all([RedisServer.start(), RedisServer.start()]);
    context.after(() => Promise.all([old.stop(), next.stop()]));
    await using relay = await Relay.start(old.url);
    const config = { url: `redis://${relay.address}`, timeoutMs: 200, gateways: 1 };
    const points = await RedisPoints.open(config, recordingLog().log);
    context.after(() => points.stop());
    const store = points.open('principal', rate, 100);
    const countsIn = (redis: RedisServer) => async (): Promise<boolean> => {
      await store.take(crypto.randomUUID(), 1, 0);
      return /^\*[1-9]/.test(await redis.ask('KEYS *principal*'));
    };
    await until('the old server counts', countsIn(old));
    relay.targetPort = Number(new URL(next.url).port);
    if (fate === 'silent') relay.inject({ kind: 'silence' });
    else await old.ask(`REPLICAOF 127.0.0.1 ${relay.targetPort}`);
    await until('the next server counts', countsIn(next));
  });
}

test('a lost connection is opened again with the current certificates', async () => {
  await using directory = await temporaryFolder();
  const renew = (): { readonly server: TlsFiles; readonly tls: TlsFiles } => {
    const authority = new CertificateAuthority(directory.path, 'authority');
    return { server: authority.issue('redis'), tls: authority.issue('gateway') };
  };
  const { server, tls } = renew();
  const port = await lastingPort();
  const redis = await RedisServer.start('--tls-port', String(port), ...tlsArguments(server));
  const config = { url: `rediss://127.0.0.1:${port}`, tls, timeoutMs: 5_000, gateways: 1 };
  const points = await RedisPoints.open(config, recordingLog().log);
  const store = points.open('principal', rate, 100);
  const isIn = (place: CountedIn) => async (): Promise<boolean> => {
    await store.take(crypto.randomUUID(), 1, 0);
    return points.countedIn === place;
  };
  await until('Redis counts', isIn('redis'));
  renew();
  await redis.kill();
  await until('the loss is noticed', isIn('insurance'));
  await redis.restart();
  await until('Redis counts again', isIn('redis'));
  points.stop();
  await redis.stop();
});
