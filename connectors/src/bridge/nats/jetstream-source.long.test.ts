import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, test } from 'node:test';
import { Relay } from '@grapevine/test/fixtures/relay.ts';
import { NatsServer } from '@grapevine/test/fixtures/servers/nats-server.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { jetstreamManager } from '@nats-io/jetstream';
import { headers } from '@nats-io/transport-node';
import type { Start } from '../incoming/source.ts';
import { MemoryCluster } from '../memory-cluster.fixture.ts';
import { JetStreamSource } from './jetstream-source.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const nats = resources.use(await NatsServer.start('max_payload: 8MB'));
const manager = await jetstreamManager(resources.adopt(await nats.connect(), (connection) => connection.close()));

async function add(stream: string, ...bodies: string[]) {
  for (const body of bodies) await manager.jetstream().publish(stream, body);
}

async function addStream(name: string, ...bodies: string[]) {
  await manager.streams.add({ name, subjects: [name] });
  await add(name, ...bodies);
}

async function open(stream: string, start: Start, url = nats.url) {
  const source = await JetStreamSource.open({ servers: [url], stream }, start);
  resources.defer(() => source.close());
  return source;
}

/** Reads `count` messages, and returns their bodies with what a route would save. */
async function read(stream: string, start: Start, count: number) {
  const source = await open(stream, start);
  const messages = [];
  while (messages.length < count) messages.push(...(await source.next()));
  const { position, mark } = messages.at(-1);
  const copied = { place: source.place, position, mark };
  return {
    bodies: messages.map(({ body }) => Buffer.from(body).toString()),
    copied,
    isRenumbered: source.isRenumbered,
  };
}

test('a route begins with all messages, with new ones, or at a time', async () => {
  await addStream('BEGINS', 'one', 'two', 'three');
  assert.deepEqual((await read('BEGINS', 'all', 3)).bodies, ['one', 'two', 'three']);
  const positionOf = async (start: Start) => (await open('BEGINS', start)).start.position;
  const later = new Date(Date.now() + 60_000);
  assert.deepEqual([await positionOf('new'), await positionOf(new Date(0)), await positionOf(later)], ['3', '0', '3']);
});

test('reading continues after a position whose message was removed, and in a stream that only has another name', async () => {
  await addStream('STAYS', 'one', 'two');
  const { copied } = await read('STAYS', 'all', 2);
  await add('STAYS', 'three');
  const rest = { bodies: ['three'], isRenumbered: false };
  assert.partialDeepStrictEqual(await read('STAYS', { ...copied, place: 'nats:STAYS@earlier' }, 1), rest);
  assert.partialDeepStrictEqual(await read('STAYS', { ...copied, mark: undefined }, 1), rest);
  await manager.streams.deleteMessage('STAYS', 2);
  assert.partialDeepStrictEqual(await read('STAYS', copied, 1), rest);
});

test('messages that have the numbers of lost ones are new', async () => {
  await addStream('LOSES', 'kept');
  const { copied } = await read('LOSES', 'all', 1);
  await add('LOSES', 'new 1', 'new 2', 'new 3');
  // Other messages had these numbers, and were stored before the new ones.
  for (const position of ['3', '9']) {
    const { bodies, isRenumbered } = await read(
      'LOSES',
      { ...copied, position, mark: `${BigInt(copied.mark) + 1n}` },
      1,
    );
    assert.deepEqual([bodies, isRenumbered], [['new 1', 'new 2', 'new 3'], true]);
  }
});

test('a route copies all of a stream that was created again', async () => {
  await addStream('AGAIN', 'old 1', 'old 2');
  const cluster = new MemoryCluster();
  const route = cluster.startRoute((start) => open('AGAIN', start));
  resources.defer(() => route.stop());
  await until('the old ones are copied', () => cluster.in('copies').length === 2);
  await manager.streams.delete('AGAIN');
  await addStream('AGAIN', 'new 1', 'new 2', 'new 3');
  await until('the last is copied', () => cluster.bodiesIn('copies').includes('new 3'));
  assert.deepEqual(cluster.bodiesIn('copies'), ['old 1', 'old 2', 'new 1', 'new 2', 'new 3']);
});

test('a new route copies no history if its first message is lost on its way', async () => {
  await addStream('HISTORY', 'history');
  const relay = resources.use(await Relay.start(nats.address));
  const cluster = new MemoryCluster();
  const route = cluster.startRoute((start) => open('HISTORY', start, `nats://${relay.address}`), { start: 'new' });
  resources.defer(() => route.stop());
  await until('it has begun', async () => (await route.report()).position);
  relay.inject({ kind: 'cut', to: 'client', match: /in transit/ });
  await add('HISTORY', 'in transit');
  await until('something is copied', () => cluster.in('copies').length > 0);
  assert.deepEqual([cluster.bodiesIn('copies'), relay.isPending], [['in transit'], false]);
});

test('large messages arrive in several batches, and one above their limit alone', async () => {
  await addStream('LARGE', ...[1.5, 1.5, 1.5, 5].map((megabytes) => 'x'.repeat(megabytes * 1024 * 1024)));
  const source = await open('LARGE', 'all');
  const counts = [];
  for (let left = 4; left > 0; left -= counts.at(-1)) counts.push((await source.next()).length);
  assert.deepEqual(counts.slice(-1), [1]);
  assert.ok(Math.max(...counts) <= 2);
});

test('a message with headers that the library cannot decode is marked, and the next one is read', async () => {
  await addStream('ODD');
  const socket = connect(Number(nats.address.split(':')[1]), '127.0.0.1').resume();
  const headers = 'NATS/1.0\r\nodd name: 1\r\n\r\n';
  socket.end(`CONNECT {"headers":true}\r\nHPUB ODD ${headers.length} ${headers.length + 3}\r\n${headers}odd\r\n`);
  await once(socket, 'close');
  await until('it is stored', async () => (await manager.streams.info('ODD')).state.messages === 1);
  const source = await open('ODD', 'all');
  assert.match((await source.next())[0].defect, /headers are invalid/);
  await add('ODD', 'next');
  assert.equal((await source.next())[0].position, '2');
});

test('streams that remove what was read are refused with the reason', async () => {
  for (const retention of ['interest', 'workqueue']) {
    await manager.streams.add({ name: retention, retention });
    await assert.rejects(open(retention, 'all'), new RegExp(`has the retention "${retention}"`));
  }
});

test('markers and schedules are no messages', async () => {
  await addStream('CONTROL');
  // Servers from 2.12 on refuse a schedule in a stream that does not allow them.
  const schedules = /^2\.(9|10|11)\./.test(manager.nc.info.version) ? ['Nats-Schedule'] : [];
  for (const name of ['Nats-Marker-Reason', ...schedules, 'Nats-Other']) {
    const given = headers();
    given.set(name, 'a');
    await manager.jetstream().publish('CONTROL', name, { headers: given });
  }
  assert.deepEqual((await read('CONTROL', 'all', 1)).bodies, ['Nats-Other']);
});
