import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { Relay } from '@grapevine/test/fixtures/relay.ts';
import { RedisServer } from '@grapevine/test/fixtures/servers/redis-server.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { jobOf } from '../outgoing/job.fixture.ts';
import { RedisConnection } from './redis-connection.ts';
import { RedisSource } from './redis-source.ts';
import { RedisTarget } from './redis-target.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const { path: directory } = resources.use(await temporaryFolder());

async function startRedis(...settings: readonly string[]): Promise<RedisServer> {
  return resources.adopt(await RedisServer.start(...settings), (server) => server.stop());
}

test('connects with a certificate; otherwise, the error says what is missing', async () => {
  const authority = new CertificateAuthority(directory, 'authority');
  const server = authority.issue('redis');
  const port = await lastingPort();
  const files = [
    '--tls-cert-file',
    server.certFile,
    '--tls-key-file',
    server.keyFile,
    '--tls-ca-cert-file',
    server.caFile,
  ];
  await startRedis('--tls-port', String(port), ...files);
  const tls = authority.issue('bridge');
  const { caFile, certFile, keyFile } = tls;
  const open = async (settings: object): Promise<void> => {
    const target = await RedisTarget.open({ url: `rediss://127.0.0.1:${port}`, key: 'orders', ...settings });
    await target.close();
  };
  await open({ tls });
  await assert.rejects(open({}), /tls\.caFile/);
  await assert.rejects(open({ tls: { caFile } }), /tls\.certFile/);
  const swapped = { caFile, certFile: keyFile, keyFile: certFile };
  await assert.rejects(open({ tls: swapped }), /certificate file contains no certificate/);
  await assert.rejects(open({ url: `redis://127.0.0.1:${port}` }), /rediss:/);
});

test('the error says why Redis closes new connections', async () => {
  const redis = await startRedis('--maxclients', '1');
  const target = await RedisTarget.open({ url: redis.url, key: 'orders' });
  await assert.rejects(RedisTarget.open({ url: redis.url, key: 'orders' }), /max number of clients/);
  await target.close();
});

test('a user with few permissions can copy messages; a lost connection is opened again with the current password', async () => {
  const keys = ['~orders', '~orders:copied', '~grapevine:bridge'];
  const commands = ['+ping', '+get', '+set', '+eval', '+xadd', '+zadd', '+zscore', '+zremrangebyrank'];
  const redis = await startRedis('--user', 'team', 'on', '>first', ...keys, ...commands);
  const passwordFile = join(directory, 'password');
  await writeFile(passwordFile, 'first');
  const target = await RedisTarget.open({ url: redis.url.replace('//', '//team@'), passwordFile, key: 'orders' });
  resources.defer(() => target.close());
  await redis.ask('ACL SETUSER team resetpass >second');
  await redis.ask('CLIENT KILL USER team');
  await until('the loss is noticed', () =>
    target.store(jobOf('one'), []).then(
      () => false,
      (error: Error) => error.message.includes('WRONGPASS'),
    ),
  );
  await writeFile(passwordFile, 'second');
  await target.store(jobOf('one'), []);
  assert.equal(await redis.ask('XLEN orders'), ':1\r\n');
});

test('a server that does not respond is noticed', async () => {
  const redis = await startRedis();
  const connection = await RedisConnection.open({ url: redis.url, key: 'orders' }, 50);
  await redis.hang();
  await assert.rejects(connection.send('PING'), /Expecting data/);
  redis.resume();
});

test('a route continues at the new primary when its server has become a replica', async () => {
  const [before, after] = await Promise.all([startRedis(), startRedis()]);
  await using relay = await Relay.start(before.port);
  const target = await RedisTarget.open({ url: `redis://${relay.address}`, key: 'orders' });
  resources.defer(() => target.close());
  await before.ask(`REPLICAOF 127.0.0.1 ${after.port}`);
  relay.targetPort = after.port;
  await assert.rejects(target.store(jobOf('one'), []), /READONLY/);
  await target.store(jobOf('one'), []);
  assert.equal(await after.ask('XLEN orders'), ':1\r\n');
});

test('a full server can be read, and gets no more entries', async () => {
  const redis = await startRedis();
  const config = { url: redis.url, key: 'orders' };
  const target = await RedisTarget.open(config);
  resources.defer(() => target.close());
  await target.store(jobOf('one'), []);
  await redis.ask('CONFIG SET maxmemory 1');
  await assert.rejects(target.store(jobOf('two'), []), /OOM/);
  const source = await RedisSource.open(config, 'all');
  resources.defer(() => source.close());
  assert.equal((await source.next()).length, 1);
});

test('in cluster mode, a stream needs a key with braces', async () => {
  const redis = await startRedis('--cluster-enabled', 'yes');
  await redis.ask('CLUSTER ADDSLOTSRANGE 0 16383');
  await until('the cluster is ready', async () => (await redis.ask('SET ready 1')).startsWith('+OK'));
  const store = async (key: string): Promise<void> => {
    const target = await RedisTarget.open({ url: redis.url, key });
    await target.store(jobOf('one'), []).finally(() => target.close());
  };
  await assert.rejects(store('orders'), /such as \{orders\}/);
  await store('{orders}');
});
