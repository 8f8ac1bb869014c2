import assert from 'node:assert/strict';
import { after, test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { NatsServer } from '@grapevine/test/fixtures/servers/nats-server.ts';
import { patientTimes, S3Server } from '@grapevine/test/fixtures/servers/s3-server.ts';
import { encodeFrames } from '../network/wire/segment-frames.ts';
import { moveToS3 } from './move-to-s3.ts';
import { NatsArchive } from './nats-archive.ts';
import { S3Archive } from './s3-archive.ts';
import { S3Bucket } from './s3-bucket.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const nats = resources.use(await NatsServer.start());
const s3 = resources.use(await S3Server.start());

const log = new OriginLog('own');
const [first, second] = ['first', 'second'].map(
  (body) => new Uint8Array(encodeFrames([log.segment([{ body }]).segment.bytes])),
);
const closing = (opened) => resources.adopt(opened, () => opened.close());

/** An archive in NATS with these objects, and an empty archive in S3. */
async function open(bucket, names) {
  const options = { endpoint: s3.endpoint, bucket: 'test', prefix: `${bucket}/`, allowVersioning: false };
  const source = closing(new NatsArchive({ servers: [nats.address], bucket, replicas: 1, client: 'test' }));
  const target = closing(new S3Bucket(options, patientTimes));
  for (const name of names) await source.put(name, first, undefined);
  const moved = closing(new S3Archive(options, 'test', new ManualClock(), patientTimes));
  return {
    source,
    target,
    moved,
    move: (special) => moveToS3({ source, target, isQuick: false, onProgress: () => undefined, ...special }),
    contents: () => Promise.all(names.map(async (name) => (await moved.get(name))?.bytes)),
  };
}

test('continues after an interruption, and follows what was replaced and deleted since', async () => {
  const { source, move, contents } = await open('resumed', ['a/1', 'a/2', 'a/3', 'a/4']);
  const interrupt = () => {
    throw new Error('interrupted');
  };
  const only = { names: async () => ['a/1'], versionOf: source.versionOf.bind(source), get: source.get.bind(source) };
  await assert.rejects(move({ source: only, onProgress: interrupt }), /interrupted/);
  assert.deepEqual(await move(), { objects: 4, copied: 3, unchanged: 1, problems: [] });
  await source.put('a/2', second, await source.get('a/2'));
  await source.delete('a/3', await source.get('a/3'));
  assert.deepEqual(await move({ isQuick: true }), { objects: 4, copied: 2, unchanged: 2, problems: [] });
  assert.deepEqual(await contents(), [first, second, undefined, first]);
});

test('reports a copy that differs, and replaces it in the next run', async (t) => {
  const { target, move, contents } = await open('verified', ['a']);
  const write = target.write.bind(target);
  const faulty = t.mock.method(target, 'write', (name, what, signal) =>
    write(name, { ...what, bytes: second }, signal),
  );
  assert.match((await move({ isQuick: true })).problems.join(), /^a: .*S3 returns other bytes/);
  faulty.mock.restore();
  assert.deepEqual(await move({ isQuick: true }), { objects: 1, copied: 1, unchanged: 0, problems: [] });
  assert.deepEqual(await contents(), [first]);
});

test('does not copy an outdated version from a server that is behind', async (t) => {
  const { source, move, contents } = await open('behind', ['a']);
  const outdated = await source.get('a');
  await source.put('a', second, outdated);
  t.mock.method(source, 'get', async () => outdated, { times: 1 });
  assert.deepEqual((await move()).problems, []);
  assert.deepEqual(await contents(), [second]);
});

test('does not copy a response with a corrupted body', async (t) => {
  const { source, move, contents } = await open('flipped', ['a']);
  const found = await source.get('a');
  const corrupted = { ...found, bytes: found.bytes.with(-1, found.bytes.at(-1) ^ 1) };
  const faulty = t.mock.method(source, 'get', async () => corrupted);
  assert.match((await move()).problems.join(), /^a: .*does not match its digest/);
  assert.deepEqual(await contents(), [undefined]);
  faulty.mock.restore();
  t.mock.method(source, 'get', async () => corrupted, { times: 1 });
  assert.deepEqual((await move()).problems, []);
  assert.deepEqual(await contents(), [first]);
});

test('never replaces what a node has written, or a copy with a corrupted object', async () => {
  const { source, moved, move, contents } = await open('late', ['a', 'b', 'c']);
  await move();
  await moved.put('a', second, await moved.get('a'));
  await moved.delete('b', await moved.get('b'));
  await source.put('c', Uint8Array.of(1), await source.get('c'));
  const { problems } = await move();
  assert.match(
    problems.sort().join('\n'),
    /^a: A node has written.*\nb: A node has written.*\nc: It is corrupted in NATS\.$/,
  );
  assert.deepEqual(await contents(), [second, undefined, first]);
});

test('reports an empty bucket, whose name may be wrong', async () => {
  const { move } = await open('empty', []);
  assert.match((await move()).problems.join(), /no objects/);
});
