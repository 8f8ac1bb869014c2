import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { RedisServer } from '@grapevine/test/fixtures/servers/redis-server.ts';
import { partsInHeaders } from '../copied-headers.ts';
import type { SourceMessage, Start } from '../incoming/source.ts';
import { jobOf } from '../outgoing/job.fixture.ts';
import { RedisConnection } from './redis-connection.ts';
import { RedisSource } from './redis-source.ts';
import { RedisTarget } from './redis-target.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let redis: RedisServer;
before(async () => {
  redis = resources.adopt(await RedisServer.start('--appendonly', 'yes'), (server) => server.stop());
});

async function openTarget(key: string, trim?: object) {
  const target = await RedisTarget.open({ url: redis.url, key, trim });
  resources.defer(() => target.close());
  return target;
}

async function openSource(key: string, start: Start): Promise<RedisSource> {
  const source = await RedisSource.open({ url: redis.url, key }, start);
  resources.defer(() => source.close());
  return source;
}

async function read(key: string, start: Start): Promise<readonly SourceMessage[]> {
  return (await openSource(key, start)).next();
}

/** A position as release 0.2.0 saved it: without a mark. */
async function unmarked(key: string, position: string): Promise<Start> {
  return { place: (await openSource(key, 'all')).place, position };
}

/** Reads a stream to its end. */
async function copyAll(key: string) {
  const source = await openSource(key, 'all');
  const { position, mark } = (await source.next()).at(-1);
  return { source, copied: { place: source.place, position, mark } };
}

async function add(key: string, text: string, ...ids: readonly string[]): Promise<void> {
  for (const id of ids) await redis.ask(`XADD ${key} ${id} body ${text}${id}`);
}

const bodiesOf = (messages: readonly SourceMessage[]): string[] => messages.map(({ body }) => String(body));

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
  await target.store({ ...job, id: 'b'.repeat(64), createdAt: new Date(Date.now() + 60_000) }, ['a']);
  assert.equal((await read('retried', 'all')).length, 1);
});

test('a message with the idempotency key of an erased one is added, once, even if the clock of Redis is behind', async () => {
  const target = await openTarget('corrected');
  await target.store(jobOf('wrong', { idempotencyKey: 'order-17' }), ['a']);
  const corrected = jobOf('right', { idempotencyKey: 'order-17', createdAt: new Date(Date.now() + 3_600_000) });
  await target.store(corrected, ['a']);
  await target.store(corrected, ['a']);
  assert.deepEqual(bodiesOf(await read('corrected', 'all')), ['wrong', 'right']);
});

for (const command of ['zadd', 'zremrangebyrank', 'xadd']) {
  test(`a message is added once, after the user has got the missing permission for ${command}`, async () => {
    await redis.ask(`ACL SETUSER ${command} on >secret ~* +@all -${command}`);
    const target = await RedisTarget.open({
      url: redis.url.replace('//', `//${command}@`),
      password: 'secret',
      key: command,
    });
    resources.defer(() => target.close());
    await assert.rejects(target.store(jobOf('one'), []), /can't run this command|no permissions/);
    await redis.ask(`ACL SETUSER ${command} +${command}`);
    await target.store(jobOf('one'), []);
    assert.equal(await redis.ask(`XLEN ${command}`), ':1\r\n');
  });
}

test('a target recognizes its stream by the name that it has now', async () => {
  const target = await openTarget('echo');
  const before = (await openSource('echo', 'all')).place;
  assert.equal(await target.isAmong([before]), true);
  await redis.ask('DEL grapevine:bridge');
  const { place } = await openSource('echo', 'all');
  assert.deepEqual([await target.isAmong([before]), await target.isAmong([place])], [false, true]);
});

test('entries of other programs are JSON, and reading continues after a position', async () => {
  await redis.ask('XADD sales * item crate count 4');
  await redis.ask('XADD sales * item box');
  const [first, second] = await read('sales', 'all');
  assert.deepEqual(JSON.parse(String(first?.body)), { item: 'crate', count: '4' });
  assert.deepEqual(first?.headers, { 'content-type': 'application/json' });
  assert.deepEqual(await read('sales', await unmarked('sales', first.position)), [second]);
  assert.equal((await read('sales', new Date(Number.parseInt(first.position, 10)))).length, 2);
});

test('entries with binary or repeated fields are JSON with all of them', async () => {
  const connection = await RedisConnection.open({ url: redis.url, key: 'odd' });
  resources.defer(() => connection.close());
  const bytes = Buffer.of(0xff, 0xfe);
  const cases = [
    [['body', 'a', 'sig', bytes], { body: 'a', sig: { base64: '//4=' } }],
    [['body', 'a', bytes, 'b'], { body: 'a', 'base64://4=': 'b' }],
    [['item', 'a', 'item', 'b'], { item: ['a', 'b'] }],
    [['body', 'a', 'body', 'b'], { body: ['a', 'b'] }],
    [['body', 'a', 'To', 'b', 'to', 'c'], { body: 'a', To: 'b', to: 'c' }],
  ];
  for (const [fields] of cases) await connection.send('XADD', 'odd', '*', ...fields);
  assert.deepEqual(
    bodiesOf(await read('odd', 'all')),
    cases.map(([, json]) => JSON.stringify(json)),
  );
});

test('the end of a stream with automatic ids is read again if it has lost its last entries', async () => {
  await add('restored', '', '1700000000000-0', '1700005000000-0');
  const source = await openSource('restored', await unmarked('restored', '1700005000000-1'));
  assert.deepEqual([source.isRenumbered, bodiesOf(await source.next())], [false, ['1700005000000-0']]);
});

test('a route that began at a time without any entries yet continues there', async () => {
  await add('later', '', '5-0');
  const { place, start } = await openSource('later', new Date());
  await add('later', '', '6-0');
  assert.deepEqual(bodiesOf(await read('later', { place, ...start })), ['6-0']);
});

for (const ids of [['1-0'], ['1-0', '2-0', '3-0'], ['1-0', '3-0']]) {
  test(`a stream that begins again with the ids ${ids} is read from its beginning`, async () => {
    const key = `again${ids}`;
    await add(key, 'old', '1-0', '2-0');
    const { source, copied } = await copyAll(key);
    await redis.ask(`DEL ${key}`);
    await add(key, 'new', ...ids);
    if (ids.length > 1) await assert.rejects(source.next(), /replaced/);
    const next = await openSource(key, copied);
    assert.deepEqual([next.isRenumbered, bodiesOf(await next.next())], [true, ids.map((id) => `new${id}`)]);
  });
}

for (const removal of ['XDEL KEY 2-0', 'XTRIM KEY MAXLEN 0']) {
  test(`nothing is read again after ${removal}`, async () => {
    const key = removal.slice(0, 4);
    await add(key, '', '1-0', '2-0');
    const { source, copied } = await copyAll(key);
    await redis.ask(removal.replace('KEY', key));
    await add(key, '', '3-0');
    assert.deepEqual([bodiesOf(await source.next()), bodiesOf(await read(key, copied))], [['3-0'], ['3-0']]);
  });
}

test('a user of Redis needs few permissions to read, and signs in with the name in the URL', async () => {
  const permissions = '~sales ~grapevine:bridge +ping +get +set +xread +xinfo|stream';
  await redis.ask(`ACL SETUSER team:a on >secret ${permissions}`);
  const config = { url: redis.url.replace('//', '//team%3Aa@'), password: 'secret', key: 'sales' };
  const source = await RedisSource.open(config, 'all');
  resources.defer(() => source.close());
  assert.equal((await source.next()).length, 2);
});

test('a stream that is trimmed to a length gets no removed copy again, and its reader continues where it was', async () => {
  const target = await openTarget('short', { maxLength: 2 });
  await target.store(jobOf('1'), []);
  const { source, copied } = await copyAll('short');
  for (const text of ['2', '3', '1']) await target.store(jobOf(text), []);
  assert.deepEqual(bodiesOf(await read('short', 'all')), ['2', '3']);
  assert.deepEqual(bodiesOf(await source.next()), ['2', '3']);
  assert.partialDeepStrictEqual(await openSource('short', copied), {
    start: { position: copied.position },
    isRenumbered: false,
  });
});

test('a stream that is trimmed by age keeps its recent entries', async () => {
  const hourMs = 3_600_000;
  await redis.ask(`XADD recent ${Date.now() - 2 * hourMs}-0 body old`);
  await redis.ask(`XADD recent ${Date.now() - hourMs / 2}-0 body recent`);
  await (await openTarget('recent', { maxAgeMs: hourMs })).store(jobOf('new'), []);
  assert.deepEqual(bodiesOf(await read('recent', 'all')), ['recent', 'new']);
});

test('a repeated publish is recognized although an expression has made another body of it', async () => {
  const target = await openTarget('reshaped');
  const first = jobOf('4 crates', { idempotencyKey: 'k' });
  const repeated = { ...first, id: 'another', createdAt: new Date(Date.now() + 600_000) };
  await target.store({ ...first, text: 'first', original: first }, []);
  await target.store({ ...repeated, text: 'second', original: repeated }, []);
  assert.deepEqual(bodiesOf(await read('reshaped', 'all')), ['first']);
});

test('a header with the name body does not take the place of the body', async () => {
  await (await openTarget('named')).store(jobOf('4 crates', { key: 'k', headers: { body: 'header' } }), ['a']);
  const [{ body, headers }] = await read('named', 'all');
  assert.deepEqual([String(body), headers['grapevine-path']], ['4 crates', 'a']);
  assert.partialDeepStrictEqual(partsInHeaders(headers), { key: 'k', headers: { body: 'header' } });
});

test('each route that reshapes a message adds its copy once, and the others share one', async () => {
  const target = await openTarget('shared');
  const job = jobOf('order', { idempotencyKey: 'k' });
  for (const route of ['a', 'b', 'a', 'b']) {
    await target.store({ ...job, text: route, original: job }, [], route);
    await target.store(job, [], `plain-${route}`);
  }
  assert.deepEqual(bodiesOf(await read('shared', 'all')), ['a', 'order', 'b']);
});

test('what release 0.5.0 has added is not added again', async () => {
  const target = await openTarget('upgraded');
  const job = jobOf('old');
  await redis.ask(`ZADD upgraded:copied 1 ${job.id}`);
  for (const one of [job, { ...job, original: job }, jobOf('new')]) await target.store(one, [], 'a');
  assert.deepEqual(bodiesOf(await read('upgraded', 'all')), ['new']);
});
