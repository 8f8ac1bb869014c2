import assert from 'node:assert/strict';
import { test } from 'node:test';
import { nodeTreeHash as hash } from '../network/crypto/node-tree-hash.ts';
import { objectsOf } from '../store/archive-blocks.ts';
import { seqKey } from '../store/keys.ts';
import { archivingNode } from './archiving-node.fixture.ts';
import { MemoryArchive } from './memory-archive.fixture.ts';
import { updateObject } from './objects.ts';

/** A node with one archived block of two segments. With `options: {}`, it keeps the bodies. */
async function withBlock(settings = {}) {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, ...settings });
  const notes = (from) => Array.from({ length: 128 }, (_, i) => ({ body: `note-${from + i}-end`.padEnd(100) }));
  await node.log.commit([node.own.segment(notes(0)), node.own.segment(notes(128))]);
  await node.run(5 * 60_000);
  const object = () => objectsOf(node.log.flushed, node.own.id, 0)[0];
  return { archive, node, update: (goal) => updateObject(archive, object(), goal, hash), name: object().name };
}

function flipped(bytes, text) {
  const at = Buffer.from(bytes).indexOf(text);
  return new Uint8Array(bytes).with(at, bytes[at] ^ 1);
}

const withoutLastSegment = (bytes) => bytes.slice(0, 4 + Buffer.from(bytes).readUInt32BE(0));

for (const [corruption, change, settings] of [
  ['a flipped bit', (bytes) => flipped(bytes, 'note-200-end'), { options: {} }],
  ['a missing segment', withoutLastSegment, { options: {} }],
  ['a missing segment whose bodies only the archive has', withoutLastSegment, {}],
]) {
  test(`an erasure does not store a response with ${corruption}`, async (t) => {
    const { archive, node, update, name } = await withBlock(settings);
    await node.erase(5);
    const found = await archive.get(name);
    t.mock.method(archive, 'get', async () => ({ ...found, bytes: change(found.bytes) }), { times: 1 });
    await update({ stores: false, erases: new Set([5]) });
    assert.deepEqual([archive.has('note-5-end'), archive.has('note-200-end')], [false, true]);
  });
}

test('an erasure fails without a write while every response is different', async (t) => {
  const { archive, node, update, name } = await withBlock({ options: {} });
  await node.erase(5);
  const found = await archive.get(name);
  let seq = 100;
  t.mock.method(archive, 'get', async () => ({ ...found, bytes: flipped(found.bytes, `note-${seq++}-end`) }));
  await assert.rejects(update({ stores: false, erases: new Set([5]) }), { code: 'ARCHIVE_UNAVAILABLE' });
  assert.equal(archive.objects.get(name), found);
});

test('a body that is corrupted on the node does not replace the sound one in the archive', async () => {
  const { archive, node, update } = await withBlock({ options: {} });
  const key = seqKey(node.own.id, 128);
  await node.disk.write([{ table: 'segments', key, value: flipped(node.disk.get('segments', key), 'note-200-end') }]);
  assert.equal((await update({ stores: true, erases: new Set() })).written, 0);
  await node.erase(5);
  await update({ stores: true, erases: new Set([5]) });
  assert.deepEqual([archive.has('note-5-end'), archive.has('note-200-end')], [false, true]);
});
