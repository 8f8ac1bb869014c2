import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { checkArchive } from '../../integrity/fsck/check-archive.ts';
import { Problems } from '../../integrity/fsck/problems.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { metaKey, seqKey } from '../../store/keys.ts';
import { archivingNode } from '../archiving-node.fixture.ts';
import { MemoryArchive } from '../memory-archive.fixture.ts';

const minuteMs = 60_000;
const range = (from, count) => Array.from({ length: count }, (_, i) => from + i);
const notes = (own, count) => range(own.size, count).map((seq) => ({ body: `note-${seq}-end`.padEnd(100) }));
const addBlocks = ({ log, own }, count) => log.commit(range(0, count).map(() => own.segment(notes(own, 256))));

/** Three nodes that have the log of the first, and keep their bodies. */
async function threeNodes(archive) {
  const writers = ['own', 'second', 'third'].map((name) => new OriginLog(name).id);
  const nodes = await Promise.all(writers.map((ownOrigin) => archivingNode({ archive, ownOrigin, options: {} })));
  return { nodes, own: nodes[0].own, each: (act) => Promise.all(nodes.map(act)) };
}

test('messages that expire one by one cost three times the requests of their blocks, and no objects', async () => {
  const archive = new MemoryArchive();
  const { nodes, own, each } = await threeNodes(archive);
  const segments = range(0, 512).map(() => own.segment(notes(own, 1)));
  await each(({ log }) => log.commit(segments));
  await each(({ run }) => run());
  assert.equal(archive.requests, 4);
  for (let seq = 0; seq < 512; seq += 32) {
    await each(({ expire }) => expire(...range(seq + 1, 31)));
    await each(({ run }) => run(5_000));
  }
  for (const afterMs of [20 * minuteMs, 15 * minuteMs, 15 * minuteMs]) for (const { run } of nodes) await run(afterMs);
  assert.deepEqual([archive.has('note-1-end'), archive.has('note-511-end')], [false, false]);
  assert.deepEqual([archive.has('note-32-end'), archive.objects.size, archive.requests], [true, 2, 12]);
});

test('expired text leaves a block within four passes although its messages keep expiring', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive });
  await addBlocks(node, 1);
  await node.run(5 * minuteMs);
  const stays = [];
  for (const seq of range(0, 4)) {
    await node.expire(seq);
    const problems = new Problems();
    await checkArchive(node.disk, archive, nodeTreeHash, problems);
    assert.deepEqual(problems.list(), []);
    await node.run(15 * minuteMs);
    stays.push(archive.has('note-0-end'));
  }
  assert.deepEqual(stays, [true, true, true, false]);
});

test('a message that expires while its block is rewritten is erased by a later pass', async (t) => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive });
  await addBlocks(node, 1);
  await node.run();
  await node.expire(0);
  await node.run(20 * minuteMs);
  t.mock.method(archive, 'purge', () => node.expire(1), { times: 1 });
  await node.run(15 * minuteMs);
  assert.deepEqual([archive.has('note-0-end'), archive.has('note-1-end')], [false, true]);
  for (const _ of range(0, 2)) await node.run(15 * minuteMs);
  assert.equal(archive.has('note-1-end'), false);
});

test('large messages, requests for expired ones, and notes of release 0.3.0 take seconds', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive });
  const { log, own } = node;
  await log.commit([own.segment([{ body: 'large'.repeat(20_000) }]), own.segment(notes(own, 255))]);
  await addBlocks(node, 1);
  await node.run();
  await node.expire(0, 1, 300);
  await node.erase(1);
  const earlierNote = Buffer.concat([metaKey('archive without '), seqKey(own.id, 300)]);
  await log.maintain((batch) => batch.put('meta', earlierNote, new Uint8Array(0)));
  await node.run(5_000);
  const texts = ['large', 'note-1-end', 'note-300-end', 'note-2-end'];
  assert.deepEqual(
    texts.filter((text) => archive.has(text)),
    ['note-2-end'],
  );
});

test('a check finds the object of an erased large message, unless the node is going to erase it', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive });
  const { log, own } = node;
  const large = range(0, 3).map((seq) => own.segment([{ body: `large-${seq}`.padEnd(90_000) }]));
  await log.commit([...large, own.segment(notes(own, 253))]);
  await node.run();
  const backup = new Map(archive.objects);
  const check = async () => {
    const problems = new Problems();
    await checkArchive(node.disk, archive, nodeTreeHash, problems);
    return problems.list().map((problem) => /\/(\d+): .* body of an erased entry/.exec(problem)?.[1] ?? problem);
  };
  await node.erase(0);
  await node.expire(1);
  assert.deepEqual(await check(), ['0']);
  // The note of the expired message stays until the pass that follows the pass for the request.
  for (const _ of range(0, 2)) await node.run(5_000);
  assert.deepEqual(await check(), []);
  for (const [name, object] of backup) archive.objects.set(name, object);
  assert.deepEqual(await check(), ['0', '1']);
});

test('storing and erasing take turns', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, options: {} });
  await addBlocks(node, 17);
  await node.run();
  await node.erase(...range(0, 17).map((block) => block * 256));
  await addBlocks(node, 1);
  node.clock.advance(5_000);
  await node.archiver.step();
  const has = (block) => archive.has(`note-${block * 256}-end`);
  assert.deepEqual([0, 16, 17].map(has), [false, true, true]);
  await node.run();
  assert.equal(has(16), false);
});

test('an object that refuses writes delays neither other erasures nor storing, and keeps its erasure', async (t) => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, options: {} });
  await addBlocks(node, 2);
  await node.run();
  const [locked] = archive.objects.keys();
  const put = archive.put.bind(archive);
  t.mock.method(archive, 'put', (name, bytes, read) => put(name, bytes, name === locked ? undefined : read));
  await node.erase(5, 300);
  await addBlocks(node, 1);
  await assert.rejects(node.run(5_000), { code: 'ARCHIVE_UNAVAILABLE' });
  const has = (seq) => archive.has(`note-${seq}-end`);
  assert.deepEqual([5, 300, 600].map(has), [true, false, true]);
  t.mock.restoreAll();
  await node.run(5_000);
  assert.equal(has(5), false);
});

test('many objects that refuse writes keep no erasure from another one', async (t) => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, options: {} });
  await addBlocks(node, 5);
  await node.run();
  const put = archive.put.bind(archive);
  t.mock.method(archive, 'put', (name, bytes, read) => put(name, bytes, name.includes('/1024-') ? read : undefined));
  await node.erase(0, 256, 512, 768, 1024);
  await assert.rejects(node.run(5_000), { code: 'ARCHIVE_UNAVAILABLE' });
  assert.deepEqual([archive.has('note-768-end'), archive.has('note-1024-end')], [true, false]);
});

test('an erasure waits for the repair of a segment that names its object', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, options: {}, onCorruption: () => undefined });
  const { log, own } = node;
  await log.commit([100, 100, 56].map((count) => own.segment(notes(own, count))));
  await node.run();
  await node.erase(5);
  const keys = [100, 200].map((seq) => seqKey(own.id, seq));
  const [, last] = keys.map((key) => log.flushed.get('segments', key));
  await log.maintain((batch) => keys.map((key) => batch.delete('segments', key)));
  await node.run(5_000);
  await log.maintain((batch) => batch.put('segments', keys[1], last));
  await node.run(5_000);
  assert.deepEqual([archive.has('note-5-end'), archive.has('note-150-end')], [false, true]);
});

test('nodes that race for one object all succeed', async () => {
  const archive = new MemoryArchive();
  const { nodes, own, each } = await threeNodes(archive);
  const block = own.segment(notes(own, 256));
  await each(({ log }) => log.commit([block]));
  await each(({ run }) => run());
  await each((node) => node.erase(nodes.indexOf(node)));
  await each(({ run }) => run(5_000));
  assert.deepEqual(
    range(0, 4).map((seq) => archive.has(`note-${seq}-end`)),
    [false, false, false, true],
  );
});

test('the backlog grows during an outage, and is gone after it', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, options: {} });
  const { clock, archiver } = node;
  clock.advance(1_700_000_000_000 - clock.wallMs());
  await addBlocks(node, 1);
  await node.run();
  await node.erase(5);
  await addBlocks(node, 1);
  archive.isDown = true;
  for (const _ of range(0, 3)) await assert.rejects(node.run(minuteMs));
  assert.deepEqual(archiver.backlogMs, { storing: 3 * minuteMs, erasing: 2 * minuteMs });
  archive.isDown = false;
  await node.run(minuteMs);
  assert.deepEqual(archiver.backlogMs, { storing: 0, erasing: 0 });
});

/** A node whose peers keep the entries in `kept`. */
async function nodeAmongKeepers(archive, kept) {
  const erasedEverywhere = async (_, seqs) => new Set(seqs).difference(kept);
  return archivingNode({ archive, erasedEverywhere, options: {} });
}

test('an expired body stays until every member has erased it, and a requested one does not', async () => {
  const [archive, kept] = [new MemoryArchive(), new Set([0, 1, 2, 256, 257])];
  const node = await nodeAmongKeepers(archive, kept);
  const { log, own } = node;
  await addBlocks(node, 1);
  for (const name of ['large-256', 'large-257']) await log.commit([own.segment([{ body: name.padEnd(90_000) }])]);
  await log.commit([own.segment(notes(own, 254))]);
  await node.run();
  const texts = ['note-0-end', 'note-1-end', 'note-2-end', 'note-3-end', 'large-256', 'large-257'];
  const left = () => texts.filter((text) => archive.has(text));
  const runPasses = async () => {
    for (const _ of range(0, 4)) await node.run(20 * minuteMs);
  };
  await node.expire(0, 1, 3, 256, 257);
  await node.erase(1, 2, 257);
  await node.run(5_000);
  assert.deepEqual(left(), ['note-0-end', 'note-3-end', 'large-256']);
  await runPasses();
  assert.deepEqual(left(), ['note-0-end', 'large-256']);
  kept.clear();
  await runPasses();
  assert.deepEqual([left(), node.archiver.backlogMs.erasing], [[], 0]);
});

test('a node that stores the missing bodies of an object leaves those in it that it has let expire', async () => {
  const archive = new MemoryArchive();
  const [first, second] = await Promise.all([0, 1].map(() => nodeAmongKeepers(archive, new Set([0, 1]))));
  const segment = first.own.segment(notes(first.own, 256));
  for (const [seq, node] of [first, second].entries()) {
    await node.log.commit([segment]);
    await node.expire(seq);
    await node.run();
  }
  assert.deepEqual([archive.has('note-0-end'), archive.has('note-1-end')], [true, true]);
});

test('the backlog grows while an erasure waits for a repair', async () => {
  const node = await archivingNode({ archive: new MemoryArchive(), options: {}, onCorruption: () => undefined });
  const { log, own } = node;
  await log.commit([100, 100, 56].map((count) => own.segment(notes(own, count))));
  await node.run();
  await node.erase(5);
  await log.maintain((batch) => [100, 200].map((seq) => batch.delete('segments', seqKey(own.id, seq))));
  for (const _ of range(0, 3)) await node.run(minuteMs);
  assert.equal(node.archiver.backlogMs.erasing, 2 * minuteMs);
});

test('a check of the archive reports how many entries it has checked', async () => {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive });
  await addBlocks(node, 16);
  await node.run();
  const reports = [];
  await checkArchive(node.disk, archive, nodeTreeHash, new Problems(), (report) => reports.push(report));
  assert.partialDeepStrictEqual(reports.at(-1), { done: 4_096, total: 4_096 });
});
