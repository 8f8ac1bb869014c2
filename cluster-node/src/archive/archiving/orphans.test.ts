import assert from 'node:assert/strict';
import { test } from 'node:test';
import { archivingNode } from '../archiving-node.fixture.ts';
import { MemoryArchive } from '../memory-archive.fixture.ts';
import { removeOrphans } from './orphans.ts';

test('an expired body that an orphan brings back while a member is down leaves the archive again', async () => {
  const archive = new MemoryArchive();
  let isDown = false;
  const node = await archivingNode({ archive, erasedEverywhere: async (_, seqs) => new Set(isDown ? [] : seqs) });
  const notes = Array.from({ length: 256 }, (_, i) => ({ body: `note-${i}-end`.padEnd(100) }));
  await node.log.commit([node.own.segment(notes)]);
  await node.run(5 * 60_000);
  const [{ bytes }] = archive.objects.values();
  await node.expire(5);
  for (let pass = 0; pass < 4; pass++) await node.run(20 * 60_000);
  assert.equal(archive.has('note-5-end'), false);
  isDown = true;
  archive.orphans = async function* () {
    yield { bytes, writtenMs: 0, async remove() {} };
  };
  await removeOrphans(node.parts, new AbortController().signal);
  isDown = false;
  for (let pass = 0; pass < 4; pass++) await node.run(20 * 60_000);
  assert.deepEqual([archive.has('note-5-end'), archive.has('note-6-end')], [false, true]);
});

test('a large message that only this node has let expire gets its own object back from an orphan', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, erasedEverywhere: async () => new Set() });
  const { log, own } = node;
  await log.commit([own.segment([{ body: 'large'.repeat(20_000) }]), own.segment(new Array(255).fill({}))]);
  await node.run();
  const holders = () => [...archive.objects].filter(([, { bytes }]) => Buffer.from(bytes).includes('largelarge'));
  const [[name, { bytes }]] = holders();
  await node.expire(0);
  archive.objects.delete(name);
  const removedAs = [];
  archive.orphans = async function* () {
    yield { bytes, writtenMs: 0, remove: async (as) => removedAs.push(as) };
  };
  await removeOrphans(node.parts, new AbortController().signal);
  assert.deepEqual([holders().map(([holder]) => holder), removedAs], [[name], [name]]);
});
