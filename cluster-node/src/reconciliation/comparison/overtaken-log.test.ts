import assert from 'node:assert/strict';
import { test } from 'node:test';
import { archivingNode } from '../../archive/archiving-node.fixture.ts';
import { MemoryArchive } from '../../archive/memory-archive.fixture.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { applyRemovals, removableBodies, removalOf } from '../../retention/body-remover.ts';
import { RetentionRules } from '../../retention/rules.ts';
import { noWork } from '../../retention/unfinished-work.ts';
import { prunedRangeAt, segmentAt, treeOf } from '../../store/stored-log.ts';
import { provenPrunedRange } from '../../views/stored-pruned-ranges.ts';
import { OpenCases } from './open-cases.ts';
import { pruneOvertakenEnd } from './overtaken-log.ts';
import { StaleMessages } from './stale-messages.ts';

const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };

/** A node that has stored its blocks at its start, before a peer's pruned range from entry 256 on reached it. */
async function overtakenNode(settings = {}, knowsErasures = true) {
  const archive = new MemoryArchive();
  const node = await archivingNode({ archive, options: {}, ...settings });
  const { log, own, clock } = node;
  const some = (count, body) => own.segment(new Array(count).fill({ body: body.repeat(20) }));
  const large = () => own.segment([{ body: 'large '.repeat(20_000) }]);
  const segments = [some(256, 'kept '), some(200, 'gone '), large(), some(200, 'gone '), some(200, 'gone ')];
  await log.commit(segments);
  await node.run();
  const texts = () => ['kept', 'gone', 'large'].filter((text) => archive.has(text));
  assert.deepEqual(texts(), ['kept', 'gone', 'large']);

  const vote = { copy: 'confirmed-hash-only', hasSameRules: true };
  const poll = async () => ({ prunedFrom: 256, votesOn: () => [vote, vote] });
  const rules = new RetentionRules([]);
  const erasures = { has: () => knowsErasures, onDue: () => {} };
  const staleMessages = new StaleMessages({ store: log, rules, erasures, checks, clock, setAside: async () => true });
  const parts = { store: log, archive, checks, staleMessages, members: { newStatusPoll: () => ({ poll }) } };
  const prunedRange = provenPrunedRange(log.flushed, checks, 256, segments.at(-1).segment.head);
  const prune = () => pruneOvertakenEnd(parts, prunedRange, new OpenCases(), new AbortController().signal);
  return { ...node, archive, texts, prune, staleMessages };
}

test('what a node has stored before it knew that it was overtaken leaves the archive, even after an outage', async () => {
  const { log, own, archive, run, texts, prune } = await overtakenNode();
  archive.isDown = true;
  await prune();
  assert.equal(prunedRangeAt(log.flushed, own.id, 256).head.size, own.size);
  await run(60_000).catch(() => undefined);
  archive.isDown = false;
  // The pass that has failed ends, and the next pass repeats what it has left.
  for (let pass = 0; pass < 2; pass++) await run(60_000);
  assert.deepEqual(texts(), ['kept']);
  const { requests } = archive;
  await run(60_000);
  assert.equal(archive.requests, requests, 'its notes are gone');
});

test('such an object stays while another member may need one of its bodies', async () => {
  let needed = 300;
  const erasedEverywhere = async (_, seqs) => new Set(seqs.filter((seq) => seq !== needed));
  const { run, texts, prune } = await overtakenNode({ erasedEverywhere });
  await prune();
  await run(60_000);
  assert.deepEqual(texts(), ['kept', 'gone']);
  needed = undefined;
  await run(60_000);
  assert.deepEqual(texts(), ['kept']);
});

test('messages whose bodies are only in the archive hold up the log while the archive may have them', async (t) => {
  const { log, own, archive, run, texts, prune } = await overtakenNode({ options: { maxDiskBytes: 1 } }, false);
  await prune();
  await run(60_000);
  assert.deepEqual(texts(), ['kept', 'gone', 'large']);
  archive.isDown = true;
  await prune();
  assert.equal(prunedRangeAt(log.flushed, own.id, 256), undefined);
  archive.isDown = false;
  t.mock.method(archive, 'get', async () => ({ bytes: new Uint8Array(0), version: 'cut off' }));
  await prune();
  assert.equal(prunedRangeAt(log.flushed, own.id, 256), undefined);
  t.mock.restoreAll();
  archive.objects.clear();
  await prune();
  assert.equal(prunedRangeAt(log.flushed, own.id, 256).head.size, own.size);
});

for (const moment of ['before', 'after']) {
  test(`bodies are not lost whose removal from the disk ends just ${moment} the end of their block is pruned`, async (t) => {
    const { log, own, prune, staleMessages } = await overtakenNode({}, false);
    const segment = segmentAt(log.flushed, own.id, 256);
    const seqs = removableBodies(segment, noWork);
    const removal = removalOf(segment, seqs, segment, treeOf(log.flushed, own.id), nodeTreeHash);
    const maintain = log.maintain.bind(log);
    t.mock.method(log, 'maintain', async (change) => {
      const result = await maintain(change);
      if (moment === 'before' || prunedRangeAt(log.flushed, own.id, 511))
        await maintain((batch) => applyRemovals(batch, [removal]));
      return result;
    });
    const saving = t.mock.method(staleMessages, 'saveAll').mock;
    await prune();
    const saved = saving.calls.flatMap((call) => call.arguments[0]).length;
    if (moment === 'before')
      assert.ok(Buffer.from(removal.after.bytes).equals(segmentAt(log.flushed, own.id, 256).bytes));
    assert.equal(saved, own.size - (moment === 'before' ? 456 : 256));
  });
}
