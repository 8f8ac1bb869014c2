import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { checkData } from '../integrity/fsck/fsck.ts';
import { Problems } from '../integrity/fsck/problems.ts';
import { decodeReceived, decodeSegment, encodeBodiless } from '../log/segment.ts';
import { nodeHeadVerifier } from '../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { tipsOver } from '../replication/core/commits/origin.fixture.ts';
import { segmentAt } from '../store/stored-log.ts';
import { archivingNode } from './archiving-node.fixture.ts';
import { BrokenObjects } from './broken-objects.ts';
import { MemoryArchive } from './memory-archive.fixture.ts';

const unavailable = { code: 'ARCHIVE_UNAVAILABLE' };
const range = (from, count) => Array.from({ length: count }, (_, i) => from + i);
const notes = (own) => range(own.size, 128).map((seq) => ({ body: `note-${seq}-end`.padEnd(100) }));
const addBlock = ({ log, own }) => log.commit([own.segment(notes(own)), own.segment(notes(own))]);

/** A node with two blocks in the archive. `name` and `good` are the name and content of the first block's object. */
async function nodeWithTwoBlocks(settings = {}) {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, ...settings });
  for (const _ of range(0, 2)) await addBlock(node);
  const before = node.page();
  await node.run();
  const [[name, good]] = archive.objects;
  const restore = () => {
    archive.unreadable.clear();
    archive.objects.set(name, good);
  };
  return { ...node, archive, before, name, good, restore, has: (seq) => archive.has(`note-${seq}-end`) };
}

const withBytes = ({ archive, name }, bytes) => archive.objects.set(name, { bytes, version: 'damaged' });
const faults = {
  missing: ({ archive, name }) => archive.objects.delete(name),
  truncated: (node) => withBytes(node, node.good.bytes.subarray(0, -10)),
  altered: (node) => withBytes(node, node.good.bytes.with(-5, 1)),
  unreadable: ({ archive, name }) => archive.unreadable.add(name),
};

/** Gives a new node what `from` sends it, as gossip does. */
async function join(from, alter = (bytes) => bytes) {
  const node = await archivingNode({ archive: from.archive, ownOrigin: new OriginLog('new').id });
  const { id } = from.own;
  const tips = tipsOver(node.log);
  for (let round = 0; round < 20 && tips.size(id) < from.own.size; round++) {
    for (const bytes of from.log.segmentsFrom(id, tips.size(id), 1e9)) {
      await node.log.commit([tips.extend(decodeReceived(alter(bytes)), id).checked]);
    }
    await new Promise(setImmediate);
    await from.run();
  }
  return node;
}

for (const [kind, breakObject] of Object.entries(faults)) {
  describe(`an object that is ${kind}`, () => {
    test('stops no other work, and gets its erasure when it is restored', async () => {
      const node = await nodeWithTwoBlocks();
      const { archive, reader, has, name } = node;
      breakObject(node);
      const corrupted = archive.objects.get(name);
      await node.erase(5, 300);
      await addBlock(node);
      await node.run(5_000);
      assert.deepEqual([has(300), has(600), reader.brokenObjects()], [false, true, [name]]);
      assert.equal(archive.objects.get(name), corrupted, 'what is left of the bodies stays');
      assert.deepEqual(new BrokenObjects(node.log).names(9), [name], 'a restart forgets nothing');
      assert.equal((await reader.complete(node.page().slice(255))).length, 511);
      node.restore();
      await node.run(15_000);
      assert.deepEqual([has(5), reader.brokenObjects()], [false, []]);
      assert.equal((await reader.complete(node.page())).length, 766);
    });

    test('does not keep a new node from getting the rest, and its messages once it is restored', async () => {
      const node = await nodeWithTwoBlocks();
      breakObject(node);
      const { reader, page, disk } = await join(node);
      const ids = (items) => items.map(({ id }) => id);
      assert.deepEqual(ids(page()), ids(node.before));
      assert.deepEqual(page().slice(256), node.before.slice(256));
      await assert.rejects(reader.complete(page().slice(255)), unavailable);
      const problems = new Problems();
      checkData(disk, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, problems);
      assert.deepEqual(problems.list(), []);
      node.restore();
      assert.deepEqual(await reader.complete(page()), node.before);
    });
  });
}

for (const kind of ['missing', 'truncated', 'altered']) {
  test(`an object that is ${kind} is stored again with the bodies that another node has`, async () => {
    const peer = await archivingNode({ archive: new MemoryArchive() });
    await addBlock(peer);
    async function* copies(origin, seq) {
      yield { peer: 'away', refusal: 'It is away.' };
      yield { peer: 'without', bytes: encodeBodiless(segmentAt(node.log.flushed, origin, seq)) };
      yield { peer: 'with', bytes: peer.log.segmentsFrom(origin, seq, 1)[0] };
    }
    const node = await nodeWithTwoBlocks({ copies });
    await node.erase(200);
    await node.run(5_000);
    faults[kind](node);
    await assert.rejects(node.reader.complete(node.page()), unavailable);
    await node.run();
    assert.deepEqual(await node.reader.complete(node.page()), node.before.toSpliced(200, 1));
    assert.deepEqual([node.has(200), node.broken.count], [false, 0]);
  });

  test(`an object that is ${kind} is no longer broken once its messages are erased`, async () => {
    const node = await nodeWithTwoBlocks();
    faults[kind](node);
    await assert.rejects(node.reader.complete(node.page()), unavailable);
    await node.run();
    assert.equal(node.broken.count, 1);
    await node.erase(...range(0, 256));
    await node.run(15_000);
    assert.deepEqual([node.broken.count, node.archive.objects.has(node.name)], [0, false]);
  });
}

test('a corrupted object is replaced at an erasure if the node has all its bodies', async () => {
  const node = await nodeWithTwoBlocks({ options: {} });
  faults.truncated(node);
  await node.erase(200);
  await node.run(5_000);
  assert.deepEqual([node.has(200), node.has(255), node.broken.count], [false, true, 0]);
});

test('an outage breaks no object, and peers get no segments without bodies', async () => {
  const node = await nodeWithTwoBlocks();
  node.archive.isDown = true;
  await assert.rejects(node.reader.complete(node.page()), unavailable);
  await assert.rejects(node.archiver.repair(new AbortController().signal), unavailable);
  assert.deepEqual([node.broken.count, node.log.segmentsFrom(node.own.id, 0, 1e9)], [0, []]);
});

describe('a segment without its bodies', () => {
  const withFields = (from, to) => (bytes) =>
    Buffer.from(Buffer.from(bytes).toString('latin1').replace(from, to), 'latin1');

  test('is valid only between nodes, and only for messages of clients', async () => {
    const { log, own } = await nodeWithTwoBlocks();
    const segment = segmentAt(log.flushed, own.id, 0);
    assert.throws(() => decodeSegment(encodeBodiless(segment)), /with its bodies/);
    const [record] = segment.records;
    const internal = { fields: withFields('\x04news', '\x13.grapevine/erasures')(record.fields) };
    for (const change of [internal, { bodyLength: 0 }, { bodyLength: 2 ** 21 }]) {
      const records = segment.records.with(0, { ...record, ...change });
      assert.throws(() => decodeReceived(encodeBodiless({ ...segment, records })), /fields of a message/);
    }
  });

  test('never yields a body for other fields than its own', async () => {
    const node = await nodeWithTwoBlocks();
    faults.missing(node);
    const altering = withFields('\x04news', '\x04open');
    const { log, reader } = await join(node, (bytes) =>
      decodeReceived(bytes).firstSeq === 0 ? altering(bytes) : bytes,
    );
    node.restore();
    const { items } = log.views.page({ topic: 'open', limit: 9, direction: 'forward' });
    await assert.rejects(reader.complete(items), unavailable);
  });
});

test('a restored object loses what was erased on request, although a member is down', async () => {
  const node = await nodeWithTwoBlocks({ erasedEverywhere: async () => new Set() });
  await node.erase(4);
  await node.run(5_000);
  faults.missing(node);
  await node.erase(5);
  await node.expire(6);
  await node.run(5_000);
  node.restore();
  await node.run(15_000);
  assert.deepEqual([4, 5, 6].map(node.has), [false, false, true]);
});
