import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { RedisServer } from '@grapevine/test/fixtures/redis-server.ts';
import { jobOf } from '../job.fixture.ts';
import type { SourceMessage, Start } from '../source.ts';
import { connectToRedis } from './redis-connection.ts';
import { RedisSource } from './redis-source.ts';
import { RedisTarget } from './redis-target.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let redis: RedisServer;
before(async () => {
  redis = resources.adopt(await RedisServer.start('--appendonly', 'yes'), (server) => server.stop());
});

async function openTarget(key: string) {
  const target = await RedisTarget.open({ url: redis.url, key });
  resources.defer(() => target.close());
  return target;
}

async function read(key: string, start: Start): Promise<readonly SourceMessage[]> {
  const source = await RedisSource.open({ url: redis.url, key }, start);
  resources.defer(() => source.close());
  return source.next();
}

async function copied(key: string, position: string): Promise<Start> {
  const source = await RedisSource.open({ url: redis.url, key }, 'all');
  await source.close();
  return { place: source.place, position };
}

test('each message is added once, although the server was killed, and is the same when it is read', async () => {
  const job = jobOf('4 crates', { key: 'order-17', headers: { trace: 'a1' } });
  await (await openTarget('orders')).store(job, ['a']);
  await redis.kill();
  await redis.restart();
  await (await openTarget('orders')).store(job, ['a']);
  const bytes = Buffer.from([0xff, 0, 0x0a]);
  const headers = { 'content-transfer-encoding': 'base64' };
  await (await openTarget('orders')).store(jobOf(bytes.toString('base64'), { headers }), []);
  const [first, second, ...others] = await read('orders', 'all');
  assert.deepEqual([first?.body, second?.body, others], [Buffer.from('4 crates'), bytes, []]);
  const { trace, 'grapevine-key': key, 'grapevine-path': path } = first?.headers ?? {};
  assert.deepEqual({ trace, key, path }, { trace: 'a1', key: 'order-17', path: 'a' });
});

test('a message that two nodes have stored, because its client repeated the publish, is added once', async () => {
  const target = await openTarget('retried');
  const job = jobOf('4 crates', { idempotencyKey: 'order-17' });
  await target.store(job, ['a']);
  await target.store({ ...job, id: 'b'.repeat(64) }, ['a']);
  assert.equal((await read('retried', 'all')).length, 1);
});

test('entries of other programs are JSON, and reading continues after a position', async () => {
  const client = await connectToRedis({ url: redis.url, key: 'sales' });
  resources.defer(() => client.destroy());
  const id = await client.xAdd('sales', '*', { item: 'crate', count: '4' });
  await client.xAdd('sales', '*', { item: 'box' });
  const [first, second] = await read('sales', 'all');
  assert.deepEqual(JSON.parse(String(first?.body)), { item: 'crate', count: '4' });
  assert.deepEqual(first?.headers, { 'content-type': 'application/json' });
  assert.deepEqual(await read('sales', await copied('sales', id)), [second]);
  assert.equal((await read('sales', new Date(Number.parseInt(id, 10)))).length, 2);
});

test('the end of a stream is read again if it is before a position', async () => {
  await redis.ask('XADD replaced 5-0 body new');
  const bodies = async (start: Start, key = 'replaced'): Promise<string[]> =>
    (await read(key, start)).map(({ body }) => String(body));
  assert.deepEqual(await bodies(await copied('replaced', '9-0')), ['new']);
  await redis.ask('XADD restored 1000000-0 body copied');
  await redis.ask('XADD restored 5000000-0 body last');
  assert.deepEqual(await bodies(await copied('restored', '5000000-1'), 'restored'), ['last']);
  // A route that began at a time without any entries yet continues there.
  const source = await RedisSource.open({ url: redis.url, key: 'replaced' }, new Date());
  resources.defer(() => source.close());
  await redis.ask('XADD replaced 6-0 body newer');
  assert.deepEqual(await bodies({ place: source.place, ...source.start }), ['newer']);
});

test('a user of Redis needs few permissions to read, and signs in with the name in the URL', async () => {
  const permissions = '~sales ~grapevine:bridge +ping +get +set +xread +xinfo|stream';
  await redis.ask(`ACL SETUSER team:a on >secret ${permissions}`);
  const config = { url: redis.url.replace('//', '//team%3Aa@'), password: 'secret', key: 'sales' };
  const source = await RedisSource.open(config, 'all');
  resources.defer(() => source.close());
  assert.equal((await source.next()).length, 2);
});
