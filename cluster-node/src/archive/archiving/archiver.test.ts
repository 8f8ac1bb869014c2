import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { checkArchive } from '../../integrity/fsck/check-archive.ts';
import { checkData } from '../../integrity/fsck/fsck.ts';
import { Problems } from '../../integrity/fsck/problems.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { noWork } from '../../retention/unfinished-work.ts';
import { seqKey, tileKey } from '../../store/keys.ts';
import { segmentAt } from '../../store/stored-log.ts';
import { pruneSegments } from '../../views/stored-pruned-ranges.ts';
import { archiveFailure } from '../archive-failure.ts';
import { archivingNode } from '../archiving-node.fixture.ts';
import { MemoryArchive } from '../memory-archive.fixture.ts';
import { Archiver } from './archiver.ts';

const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };

async function openNode({ archive = new MemoryArchive(), ...settings } = {}) {
  const warnings = [];
  const logger = { warn: ({ reason }) => warnings.push(reason) };
  return { ...(await archivingNode({ archive, logger, ...settings })), archive, warnings };
}

const page = (log) => log.views.page({ topic: 'news', limit: 1_000, direction: 'forward' }).items;
const problemsOf = (disk) => {
  const problems = new Problems();
  checkData(disk, checks, problems);
  return problems.list();
};
const messagesFrom = (first, count) =>
  Array.from({ length: count }, (_, i) => first + i).map((n) => ({
    body: `${n} `.repeat(40),
    key: `k${n % 7}`,
    idempotencyKey: `i${n}`,
  }));

/** Commits 600 messages in segments of different sizes, and one large message. */
async function fill({ log, own }) {
  const segments = [100, 60, 1, 139, 200, 99].map((count) => own.segment(messagesFrom(own.size, count)));
  await log.commit([...segments, own.segment([{ body: 'x'.repeat(100_000) }])]);
  return segments;
}

describe('archiving', () => {
  test('moves bodies to the archive, from where reads return the same bytes', async () => {
    const node = await openNode();
    const { log, disk, own, reader, archive, run } = node;
    await fill(node);
    const before = page(log);
    const segments = log.segmentsFrom(own.id, 0, 1e9);
    await run();
    assert.equal(archive.objects.size, 2);
    assert.equal(page(log).filter(({ entry }) => entry.body === undefined).length, 599);
    assert.deepEqual(await reader.complete(page(log)), before);
    assert.deepEqual(reader.counts.objects, 2);
    assert.deepEqual(log.segmentsFrom(own.id, 0, 1e9), segments);
    assert.deepEqual(problemsOf(disk), []);
    // Everything except the bodies can be read without the archive.
    const keyed = log.views.page({ topic: 'news', limit: 9, direction: 'forward', filter: { key: 'k3' } });
    assert.deepEqual(new Set(keyed.items.map(({ entry }) => entry.key)), new Set(['k3']));
    const again = own.segment([{ body: 'again', idempotencyKey: 'i150' }]);
    await log.commit([again]);
    assert.equal(page(log).length, before.length);
    assert.deepEqual(problemsOf(disk), []);
  });

  test('lets only a few reads wait for an archive that hangs, and none for longer than one call to it', async (t) => {
    const node = await openNode();
    const { clock, log, reader, archive, run } = node;
    await fill(node);
    await run();
    t.mock.method(archive, 'get', () => new Promise(() => {}));
    const codes = [];
    const read = () => reader.complete(page(log).slice(0, 1)).catch(({ code }) => codes.push(code));
    for (let count = 0; count < 20; count++) read();
    clock.advance(1_000);
    read();
    await new Promise(setImmediate);
    assert.deepEqual(codes, ['ARCHIVE_UNAVAILABLE']);
    assert.equal((await reader.complete(page(log).slice(599))).length, 1, 'newer messages can be read');
    clock.advance(7_000);
    await new Promise(setImmediate);
    assert.deepEqual(codes, new Array(21).fill('ARCHIVE_UNAVAILABLE'));
  });

  test('waits for a slow archive while it makes progress, if the caller can pass that on', async (t) => {
    const node = await openNode();
    const { clock, log, reader, archive, run } = node;
    await fill(node);
    await run();
    const get = t.mock.method(archive, 'get', () => new Promise(() => {}));
    const failed = [];
    const read = (who, onProgress) => reader.complete(page(log).slice(0, 1), onProgress).catch(() => failed.push(who));
    const receive = async (steps) => {
      for (let step = 0; step < steps; step++) {
        get.mock.calls[0].arguments[1]?.(100_000);
        clock.advance(7_000);
      }
      await new Promise(setImmediate);
    };
    const onProgress = t.mock.fn();
    read('patient', onProgress);
    read('hurried');
    await receive(18);
    assert.deepEqual([failed, onProgress.mock.callCount()], [['hurried'], 18]);
    await receive(1);
    assert.deepEqual(failed, ['hurried', 'patient'], 'no read waits for much more than two minutes');
  });

  test('lets many reads wait again when the last failure of the archive is long ago', async () => {
    const node = await openNode();
    const { clock, log, reader, archive, run } = node;
    await fill(node);
    await run();
    const failures = async () => {
      const reads = Array.from({ length: 20 }, () => reader.complete(page(log).slice(0, 1)));
      return (await Promise.allSettled(reads)).flatMap(({ reason }) => reason?.message ?? []);
    };
    archive.isDown = true;
    await failures();
    clock.advance(1_000);
    assert.equal((await failures()).filter((message) => message.includes('does not respond')).length, 4);
    archive.isDown = false;
    clock.advance(60_000);
    assert.deepEqual(await failures(), []);
  });

  test('fetches more objects at once if they are small', async (t) => {
    const node = await openNode();
    const { log, own, reader, archive, run } = node;
    const block = (bytes) =>
      Array.from({ length: 32 }, () => own.segment(new Array(8).fill({ body: 'x'.repeat(bytes) })));
    await log.commit([50, 50, 50, 50, 50, 50, 5_000].flatMap(block));
    await run();
    const get = t.mock.method(archive, 'get');
    const read = reader.complete(node.page().filter(({ entry }) => entry.seq % 256 === 0));
    assert.equal(get.mock.callCount(), 6);
    assert.equal((await read).length, 7);
  });

  test('fails reads with a retryable error while the archive is down or returns wrong data', async () => {
    const node = await openNode();
    const { log, reader, archive, run } = node;
    await fill(node);
    const before = page(log);
    await run();
    const items = page(log);
    archive.isDown = true;
    await assert.rejects(reader.complete(items), { code: 'ARCHIVE_UNAVAILABLE', retryAfterSeconds: 1 });
    assert.equal(reader.ready(items[0]), undefined);
    assert.deepEqual(await reader.complete(items.slice(599)), before.slice(599));
    archive.isDown = false;
    const objects = new Map(archive.objects);
    const corruptions = {
      'a wrong bit': (bytes) => bytes.map((byte, i) => (i === 5_000 ? byte ^ 1 : byte)),
      'a missing byte': (bytes) => bytes.slice(0, -1),
      nothing: () => new Uint8Array(0),
      'another object': (bytes) => objects.values().find((other) => other.bytes.length !== bytes.length).bytes,
    };
    for (const [what, corruption] of Object.entries(corruptions)) {
      for (const [name, { bytes, version }] of objects)
        archive.objects.set(name, { bytes: corruption(bytes), version });
      await assert.rejects(reader.complete(items), { code: 'ARCHIVE_UNAVAILABLE' }, what);
    }
    archive.objects.clear();
    await assert.rejects(reader.complete(items), { code: 'ARCHIVE_UNAVAILABLE' });
    for (const [name, object] of objects) archive.objects.set(name, object);
    assert.deepEqual(await reader.complete(items), before);
  });

  test('logs why reads fail, once a minute', async () => {
    const node = await openNode();
    const { log, reader, archive, run, clock, warnings } = node;
    await fill(node);
    await run();
    const read = () => assert.rejects(reader.complete(page(log).slice(0, 1)));
    archive.isDown = true;
    await read();
    await read();
    assert.deepEqual(warnings, ['The archive cannot be used now: a test has stopped it.']);
    archive.isDown = false;
    for (const { bytes } of archive.objects.values()) bytes[5_000] ^= 1;
    clock.advance(60_000);
    await assert.rejects(reader.complete(page(log)));
    assert.equal(warnings.length, 2);
    assert.match(warnings[1], /has other bytes/);
  });

  test('erases messages from the archive, too', async () => {
    const node = await openNode();
    const { log, disk, reader, archive, run, clock } = node;
    await fill(node);
    await run();
    const erased = page(log)[150];
    await node.erase(150);
    const text = '150 150 150';
    const holds = () => archive.objects.values().some(({ bytes }) => Buffer.from(bytes).includes(text));
    assert.equal(holds(), true);
    clock.advance(5_000);
    await run();
    assert.equal(holds(), false);
    assert.deepEqual(await reader.complete([erased]), []);
    assert.equal((await reader.complete(page(log))).length, 599);
    assert.deepEqual(problemsOf(disk), []);
    // An object without any body left is deleted.
    await node.erase(...Array.from({ length: 300 }, (_, seq) => seq));
    clock.advance(5_000);
    await run();
    assert.equal(archive.objects.size, 1);
  });

  test('changes nothing in a read-only archive, and erases from its copy afterwards', async () => {
    const { log, own, archive, run, clock, parts, erase } = await openNode();
    await fill({ log, own });
    await run();
    const before = new Map(archive.objects);
    await log.commit([own.segment(messagesFrom(own.size, 256))]);
    await erase(150);
    assert.equal(await new Archiver({ ...parts, isReadOnly: true }).step(), false);
    assert.deepEqual(archive.objects, before);
    clock.advance(5_000);
    await run();
    assert.ok(archive.objects.values().every(({ bytes }) => !Buffer.from(bytes).includes('150 150 150')));
  });

  test('keeps the bodies that a work queue needs, those of new blocks, and those that the archive does not store', async () => {
    const needed = { ...noWork, isNeeded: (_topic, { seq }) => seq === 120 };
    const node = await openNode({ work: needed });
    const { log, archive, run } = node;
    await fill(node);
    archive.isDown = true;
    await assert.rejects(run(), { code: 'ARCHIVE_UNAVAILABLE' });
    assert.equal(
      page(log).every(({ entry }) => entry.body !== undefined),
      true,
    );
    archive.isDown = false;
    await run();
    const kept = page(log).flatMap(({ entry }) => (entry.body === undefined ? [] : [entry.seq]));
    assert.deepEqual([kept[0], kept.at(-2), kept.at(-1), kept.length], [100, 159, 599, 61]);
  });

  test('removes more if the database uses as much as before a while later', async () => {
    // New messages take exactly the space of the removed bodies.
    const node = await openNode({ usedBytes: () => 2 });
    const { log, own, clock, run } = node;
    for (const count of [256, 256, 256]) await log.commit([own.segment(messagesFrom(own.size, count))]);
    const archived = () => page(log).filter(({ entry }) => entry.body === undefined).length;
    await run();
    assert.equal(archived(), 256);
    clock.advance(2_000);
    await run();
    assert.equal(archived(), 512);
  });

  test('removes nothing while a starting node does not know its work queues, and everything as soon as it does', async () => {
    const work = { isKnown: false, isNeeded: () => !work.isKnown };
    const node = await openNode({ work });
    const { log, run } = node;
    await fill(node);
    const archived = () => page(log).filter(({ entry }) => entry.body === undefined).length;
    await run();
    assert.equal(archived(), 0);
    work.isKnown = true;
    await run();
    assert.equal(archived(), 599);
  });

  test('stores again what the archive has lost, as long as a node has it', async () => {
    const archive = new MemoryArchive();
    const [one, two] = [await openNode({ archive }), await openNode({ archive })];
    await fill(one);
    await fill(two);
    while (await one.archiver.step());
    archive.objects.clear();
    await two.run();
    assert.equal((await one.reader.complete(page(one.log))).length, 600);
  });

  test('is asked again during a check, and reported only if it keeps failing', async (t) => {
    const node = await openNode();
    const { disk, archive } = node;
    await fill(node);
    await node.run();
    const problems = new Problems();
    t.mock.method(archive, 'get', () => Promise.reject(archiveFailure('it is late')), { times: 2 });
    await checkArchive(disk, archive, nodeTreeHash, problems);
    assert.deepEqual(problems.list(), []);
    archive.isDown = true;
    await checkArchive(disk, archive, nodeTreeHash, problems);
    assert.match(problems.list()[0], /The archive cannot be used now/);
  });

  test('is checked: every archived body is there, and no erased one', async () => {
    const node = await openNode();
    const { log, disk, own, archive } = node;
    await fill(node);
    await node.run();
    const check = async () => {
      const problems = new Problems();
      await checkArchive(disk, archive, nodeTreeHash, problems);
      return problems.list();
    };
    assert.deepEqual(await check(), []);
    await node.erase(150);
    const name = archive.objects.keys().next().value;
    assert.deepEqual(await check(), [
      `Entry ${own.id}/150: object ${name} of the archive still has the body of an erased entry.`,
    ]);
    archive.objects.delete(name);
    const ids = page(log).flatMap(({ id, entry }) => (entry.seq < 300 ? id : []));
    const remedy = `Restore the object, or give these messages up: grapevine erase ${ids.join(' ')}`;
    assert.deepEqual(await check(), [
      `Object ${name} of the archive lacks 299 bodies that this node has removed. ${remedy}`,
    ]);
  });
});

for (const [what, changeOf] of Object.entries({
  entry: ({ origin, bytes, records }) => {
    const value = bytes.with(Buffer.from(bytes).indexOf(records[0].bytes), 0xff);
    return { table: 'segments', key: seqKey(origin, 0), value };
  },
  tree: ({ origin }) => ({ table: 'tiles', key: tileKey(origin, 0, 0), value: undefined }),
})) {
  test(`a corrupted ${what} is reported, and the bodies of other blocks are still removed`, async () => {
    const corruption = [];
    const { log, disk, own, run } = await openNode({ onCorruption: (one) => corruption.push(one.position.seq) });
    const segments = [0, 256].map((first) => own.segment(messagesFrom(first, 256)));
    await log.commit(segments);
    await disk.write([changeOf(segments[0].segment)]);
    await run();
    assert.deepEqual([corruption, log.views.entry(own.id, 256).entry.body], [[0], undefined]);
  });
}

test('a slow search gets past the blocks whose bodies have to stay, and returns to them later', async () => {
  let endSeq = 17 * 256;
  const work = { ...noWork, isNeeded: (_topic, { seq }) => seq < endSeq };
  const { log, own, clock, archiver, run } = await openNode({ work });
  await log.commit(Array.from({ length: 18 }, () => own.segment(new Array(256).fill({ body: 'x'.repeat(100) }))));
  const archived = () => [0, 17 * 256].map((seq) => log.views.entry(own.id, seq).entry.body === undefined);
  for (let step = 0; step < 6; step++) {
    clock.advance(10 * 60_000);
    await archiver.step();
  }
  assert.deepEqual(archived(), [false, true]);
  await run();
  endSeq = 0;
  await run(10 * 60_000);
  assert.deepEqual(archived(), [true, true]);
});

for (const whose of ['its own', 'another']) {
  test(`a node that was away does not store again what the others have pruned from ${whose} log`, async () => {
    const writer = whose === 'another' ? { ownOrigin: '0'.repeat(32) } : {};
    const { log, own, archive, run, expire } = await openNode({ ...writer, overtakenFrom: () => 256 });
    const block = (body) => own.segment(new Array(256).fill({ body: body.repeat(20) }));
    await log.commit([block('kept '), block('gone ')]);
    await run();
    // As `pruneOvertakenEnd` does. Nothing is left from which the node could tell the name of the object.
    await expire(...Array.from({ length: 256 }, (_, i) => 256 + i));
    await log.maintain((batch) => pruneSegments(batch, checks, [segmentAt(batch, own.id, 256)]));
    for (let pass = 0; pass < 3; pass++) await run(3_600_000);
    assert.deepEqual([archive.has('kept'), archive.has('gone')], [true, false]);
  });
}
