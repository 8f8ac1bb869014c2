import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { keyOwner } from '../../../../test/fixtures/key-owner.ts';
import { archivingNode } from '../../archive/archiving-node.fixture.ts';
import { MemoryArchive } from '../../archive/memory-archive.fixture.ts';
import { OriginScrub } from '../../integrity/corruption/origin-scrub.ts';
import { ProvenTree } from '../../integrity/corruption/proven-tree.ts';
import { cutLog } from '../../integrity/forks/cut-log.ts';
import { findFork } from '../../integrity/forks/find-fork.ts';
import { fetchBranch } from '../../integrity/forks/other-branch.ts';
import { checkArchive } from '../../integrity/fsck/check-archive.ts';
import { checkData } from '../../integrity/fsck/fsck.ts';
import { Problems } from '../../integrity/fsck/problems.ts';
import { rebuild } from '../../integrity/fsck/rebuild.ts';
import { decodeReceived } from '../../log/segment.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash as hash } from '../../network/crypto/node-tree-hash.ts';
import { tipsOver } from '../../replication/core/commits/origin.fixture.ts';
import { hasNotes } from '../../store/erasure-notes/archived-remains.ts';
import { tables } from '../../store/key-value.ts';
import { everything, metaKey, seqOfKey } from '../../store/keys.ts';
import { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { prunedRangeAt } from '../../store/stored-log.ts';
import { appendSegment } from '../../views/append-segment.ts';
import { eraseEntries } from '../../views/erasure/erasure.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { Pruner } from './pruner.ts';
import { Pruning } from './pruning.ts';

const checks = { hash, verifier: nodeHeadVerifier };
const afterMs = 1_000;
const upTo = (count) => Array.from({ length: count }, (_, i) => i);

function prunerOf(store, clock, settings = {}) {
  const common = { includes: () => true };
  return new Pruner({ afterMs, store, common, checks, clock, onCorruption: assert.fail, ...settings });
}

async function pruneAll(store, clock = new ManualClock(), settings = {}) {
  const pruner = prunerOf(store, clock, settings);
  while (await pruner.slice(true));
  clock.advance(afterMs);
  while (await pruner.slice(true));
}

function erase(store, segments) {
  return store.maintain((batch, indexes) => {
    for (const { segment } of segments) {
      eraseEntries(
        batch,
        indexes,
        hash,
        segment,
        segment.records.map((_, i) => segment.firstSeq + i),
        Date.now(),
      );
    }
  });
}

function problemsOf(data) {
  const problems = new Problems();
  checkData(data, checks, problems);
  return problems.list();
}

const bytesIn = (data) =>
  tables.flatMap((table) => [...data.range(table, everything)].flat()).reduce((sum, { length }) => sum + length, 0);
const provenTree = (store) => new ProvenTree(store.tree(store.heads()[0].origin), store.heads()[0], hash);
const keyed = (own, count) => own.segment(upTo(count).map((i) => ({ idempotencyKey: `k${own.size + i}` })));

function assertRetained(store, segments) {
  for (const { segment, leafHashes } of segments) {
    const id = hashAt(leafHashes, 0);
    assert.equal(store.views.message(toHex(id))?.entry.seq, segment.firstSeq);
    assert.equal(keyOwner(store.views, 'ann', `k${segment.firstSeq}`)?.id, toHex(id));
    assert.doesNotThrow(() => provenTree(store).inclusion(segment.firstSeq, id));
    assert.deepEqual(provenTree(store).rootAt(segment.head.size), segment.head.root);
  }
}

for (const seed of [1, 2, 3]) {
  test(`retained messages keep their proofs through pruning, restarts, a copy and a rebuild (seed ${seed})`, async () => {
    const random = new SeededRandom(seed);
    const own = new OriginLog('own');
    let node = await MemoryLogStore.open(hash);
    let kept = [];
    for (let round = 0; round < 5; round++) {
      const added = upTo(25).map(() => keyed(own, [1, 1, 2, 7, 64, 1 + random.below(256)][random.below(6)]));
      await node.log.commit(added);
      const erased = [...kept, ...added].filter(() => random.below(5) > 0);
      kept = [...kept, ...added].filter((one) => !erased.includes(one));
      await erase(node.log, erased);
      await pruneAll(node.log);
      if (round % 2 === 1) node = await node.crash();
      assertRetained(node.log, kept);
      for (const { leafHashes } of erased) assert.equal(node.log.views.locate(toHex(hashAt(leafHashes, 0))), undefined);
    }
    const copy = await MemoryLogStore.open(hash);
    const tips = tipsOver();
    const sent = node.log.segmentsFrom(own.id, 0, 1e9);
    await copy.log.commit(sent.map((bytes) => tips.extend(decodeReceived(bytes), own.id).checked));
    const rebuilt = new MemoryKeyValue();
    await rebuild(node.disk, rebuilt, { checks, nowMs: 0, onProgress: () => {} });
    const next = keyed(own, 70);
    for (const { log, disk } of [node, await copy.crash(), await MemoryLogStore.open(hash, rebuilt)]) {
      await log.commit([next]);
      assertRetained(log, [...kept, next]);
      assert.deepEqual(problemsOf(disk), []);
      assert.deepEqual([...disk.range('tiles', everything)], [...node.disk.range('tiles', everything)]);
      assert.deepEqual(disk.get('meta', metaKey('schema')), Uint8Array.of(0, 2));
    }
  });
}

test('a long history leaves less than a byte of each entry, and ids are found at every step', async () => {
  const own = new OriginLog('own');
  const { log, disk } = await MemoryLogStore.open(hash);
  const kept = [keyed(own, 1)];
  const history = upTo(120).map(() => keyed(own, 256));
  await log.commit([...kept, ...history]);
  await erase(log, history);
  assert.deepEqual(disk.get('meta', metaKey('schema')), Uint8Array.of(0, 1));
  const clock = new ManualClock();
  const pruner = prunerOf(log, clock);
  while (await pruner.slice(true));
  clock.advance(afterMs);
  for (let step = 0; await pruner.slice(true); step++) {
    if (step % 5 === 0) {
      kept.push(keyed(own, 1));
      await log.commit(kept.slice(-1));
      await log.maintain((batch, indexes) => indexes.flush(batch));
    }
    assertRetained(log, kept);
  }
  assert.equal(pruner.prunedEntries, 120 * 256);
  assert.ok(bytesIn(disk) < own.size, `found ${bytesIn(disk)} bytes`);
  assert.throws(() => provenTree(log).rootAt(5_000), { code: 'PRUNED' });
  assert.deepEqual(problemsOf(disk), []);
});

test('a scrub whose place is pruned meanwhile finds no corruption', async () => {
  const own = new OriginLog('own');
  const { log, disk } = await MemoryLogStore.open(hash);
  const segments = upTo(5).map(() => keyed(own, 3));
  await log.commit(segments);
  const scrub = new OriginScrub(disk, own.id, checks);
  scrub.checkNext();
  await erase(log, segments.slice(0, 4));
  await pruneAll(log);
  assert.deepEqual([scrub.checkNext().findings, scrub.checkNext().findings, scrub.checkNext()], [[], [], undefined]);
});

test('a fork inside a pruned range is found, and the pruned branch can be adopted', async () => {
  const branches = ['ours', 'theirs'].map(async (body) => {
    const own = new OriginLog('forked');
    const { log } = await MemoryLogStore.open(hash);
    const segments = upTo(40).map((seq) => own.segment([seq === 21 ? { body } : {}]));
    await log.commit(segments);
    await erase(log, body === 'ours' ? segments.slice(5, 19) : segments.slice(9, 35));
    await pruneAll(log);
    return log;
  });
  const [ours, theirs] = await Promise.all(branches);
  const other = provenTree(theirs);
  const peer = { peaks: async (size) => other.peaksAt(size), below: async (...node) => other.below(...node) };
  const { origin, seq } = await findFork(provenTree(ours), other.head, peer, checks);
  assert.equal(seq, 16);
  async function* source(_, from) {
    yield { peer: 'other', bytes: theirs.segmentsFrom(origin, from, 1)[0] };
  }
  const branch = await fetchBranch(ours.flushed, { origin, seq, peer: 'other' }, source, checks);
  await ours.maintain((batch, indexes) => {
    while (cutLog(batch, indexes, hash, origin, branch.size));
    for (const segment of branch.segments) appendSegment(batch, indexes, segment);
  });
  assert.equal(toHex(ours.heads()[0].root), toHex(other.rootAt(35)));
  assert.deepEqual(problemsOf(ours.flushed), []);
});

test('with an archive, objects are cleaned first, and a retained message stays readable between pruned ranges', async () => {
  const archive = new MemoryArchive();
  const { log, own, clock, reader, run, expire, page } = await archivingNode({ archive });
  const body = (seq) => `text ${seq};`.padEnd(200);
  await log.commit(upTo(520).map((seq) => own.segment([{ body: body(seq) }])));
  await run();
  const cleanAndPrune = async () => {
    await pruneAll(log, clock);
    for (let pass = 0; pass < 3; pass++) await run(20 * 60_000);
    await pruneAll(log, clock);
    return Array.from(log.flushed.range('segments', everything), ([key]) => seqOfKey(key));
  };
  await expire(...upTo(520).filter((seq) => seq !== 300));
  assert.deepEqual(await cleanAndPrune(), [0, 300, 301, 511, 512]);
  assert.equal(archive.objects.size, 1);
  const [{ entry }] = await reader.complete(page());
  assert.equal(new TextDecoder().decode(entry.body), body(300));
  const problems = new Problems();
  await checkArchive(log.flushed, archive, hash, problems);
  assert.deepEqual(problems.list(), []);
  await expire(300);
  assert.deepEqual(await cleanAndPrune(), [0]);
  assert.equal(archive.objects.size, 0);
});

for (const [kind, bytes] of Object.entries({ shared: 200, large: 90_000 })) {
  test(`an erased message is not pruned while its ${kind} object is broken and may still have the text`, async () => {
    const archive = new MemoryArchive();
    const { log, own, clock, run, erase, broken } = await archivingNode({ archive });
    await log.commit([own.segment([{ body: 'secret'.padEnd(bytes) }]), own.segment(upTo(255).map(() => ({})))]);
    await run();
    const [name] = [...archive.objects].find(([, object]) => Buffer.from(object.bytes).includes('secret'));
    archive.unreadable.add(name);
    await erase(0);
    for (let pass = 0; pass < 3; pass++) await run(20 * 60_000);
    await pruneAll(log, clock);
    archive.unreadable.clear();
    await run(60_000);
    assert.deepEqual([archive.has('secret'), broken.count], [false, 0]);
    await pruneAll(log, clock);
    assert.notEqual(prunedRangeAt(log.flushed, own.id, 0), undefined);
  });
}

test('a node whose archive was turned off prunes, and keeps no notes for the archive', async () => {
  const node = await archivingNode({ archive: new MemoryArchive(), options: {} });
  const { log, own, clock } = node;
  await log.commit([keyed(own, 1), keyed(own, 255)]);
  await node.run();
  await node.broken.set([...node.parts.archive.objects.keys()][0], true);
  await node.erase(0);
  await pruneAll(log, clock, { isArchiveOff: true });
  assert.notEqual(prunedRangeAt(log.flushed, own.id, 0), undefined);
  assert.equal(hasNotes(log.flushed, { origin: own.id, seq: 0 }), false);
});

test('for entries that were erased while pruning was off, the period begins when it is on again', async () => {
  const own = new OriginLog('own');
  const clock = new ManualClock();
  const { log } = await MemoryLogStore.open(hash);
  const segment = keyed(own, 1);
  await log.commit([segment]);
  await prunerOf(log, clock).slice(true);
  const off = new Pruning({ pruneAfterSeconds: undefined, store: log, members: { clock, newStatusPoll() {} } });
  while (await off.prune());
  clock.advance(afterMs);
  await erase(log, [segment]);
  const pruner = prunerOf(log, clock);
  while (await pruner.slice(true));
  assert.equal(pruner.prunedEntries, 0);
  clock.advance(afterMs);
  while (await pruner.slice(true));
  assert.equal(pruner.prunedEntries, 1);
});
