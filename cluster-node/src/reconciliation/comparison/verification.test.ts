import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { resumeProgress } from '../../retention/progress.ts';
import { RetentionRules } from '../../retention/rules.ts';
import { noteSharedRules } from '../../store/erasure-notes/shared-rules.ts';
import {
  markUnverified,
  unconfirmedEntries,
  unverifiedEntries,
} from '../../store/erasure-notes/unconfirmed-entries.ts';
import { eraseEntries } from '../../views/erasure/erasure.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { Poll } from '../members/poll.ts';
import { OpenCases } from './open-cases.ts';
import { askToVerify } from './verification.ts';

const [mistyped, old, next] = [1, 100, 200].map((maxAgeSeconds) =>
  new RetentionRules([{ topics: '*', maxAgeSeconds }]).digest(),
);

/** A store with one hash-only entry, which needs no check. */
async function storeWithHashOnlyEntry() {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  await log.maintain((batch) => [unconfirmedEntries, unverifiedEntries].map((notes) => notes.take(batch)));
  const checked = new OriginLog('a').segment([{}]);
  await log.commit([checked]);
  await log.maintain((batch, indexes) => eraseEntries(batch, indexes, nodeTreeHash, checked.segment, [0]));
  return { log, segment: checked.segment };
}

const lacking = { prunedFrom: 0, endSeq: 1, held: [], final: [], doubted: null };
const unchecked = { firstSeq: 0, endSeq: 1 };
const responses = {
  erased: { hasSameRules: true, holdings: lacking },
  doubted: { hasSameRules: true, holdings: { ...lacking, unchecked, doubted: unchecked } },
  undoubted: { hasSameRules: true, holdings: { ...lacking, unchecked, doubted: null } },
  verifiedByOtherRules: { hasSameRules: false, holdings: { ...lacking, unchecked, doubted: null } },
  otherRules: { hasSameRules: false, holdings: lacking },
  otherBranch: { hasSameRules: true, isOfOwnBranch: false, holdings: lacking },
  knowsOfFork: { hasSameRules: true, holdings: { ...lacking, fork: 'this-log' } },
  keeps: { hasSameRules: true, holdings: { ...lacking, held: [0] } },
  down: { hasSameRules: false, holdings: undefined },
  senderDown: { hasSameRules: false, holdings: undefined },
  senderKeeps: { hasSameRules: true, holdings: { ...lacking, held: [0] } },
};

async function isUnverifiedAfter(store, others) {
  const votes = others.map((name) => ({ name, isOfOwnBranch: true, ...responses[name] }));
  const members = { isAlone: others.length === 0, newStatusPoll: () => ({ poll: async () => new Poll(0, votes) }) };
  const replica = { hasSentOnlyHash: (name) => name.startsWith('sender') };
  await askToVerify({ store, members, replica, pause: async () => {} }, new OpenCases(), new AbortController().signal);
  return !unverifiedEntries.isEmpty(store.flushed);
}

test('a copied hash-only entry is unverified until a sound member has it too, or no member keeps its message', async () => {
  for (const [others, isUnverified] of [
    [['keeps', 'doubted'], true],
    [['keeps', 'otherRules'], true],
    [['keeps', 'otherBranch'], true],
    [['down', 'otherBranch'], true],
    [['down', 'knowsOfFork'], false],
    [['down', 'doubted'], true],
    [['senderDown', 'doubted'], false],
    [['senderDown', 'keeps'], true],
    [['senderDown', 'down'], true],
    [['senderKeeps', 'doubted'], true],
    [['down', 'verifiedByOtherRules'], true],
    [['down', 'undoubted'], false],
    [['down', 'erased'], false],
    [['otherRules', 'doubted'], false],
    [[], false],
  ]) {
    const { log, segment } = await storeWithHashOnlyEntry();
    await log.maintain((batch) => markUnverified(batch, segment));
    assert.equal(await isUnverifiedAfter(log, others), isUnverified, String(others));
    assert.equal(unconfirmedEntries.isEmpty(log.flushed), false);
  }
});

test('hash-only entries from earlier rules are unverified unless most members had those rules', async () => {
  for (const [earlier, isUnverified] of [
    [mistyped, true],
    [old, false],
  ]) {
    const { log } = await storeWithHashOnlyEntry();
    await log.maintain((batch) => {
      noteSharedRules(batch, old);
      for (const rules of [earlier, next]) resumeProgress(batch, rules, 1);
    });
    assert.equal(await isUnverifiedAfter(log, ['keeps', 'keeps']), isUnverified);
  }
});

test('in data of release 0.5.0, only the unconfirmed hash-only entries are unverified', async () => {
  const { log, segment } = await storeWithHashOnlyEntry();
  await log.maintain((batch) => unverifiedEntries.addAll(batch));
  assert.equal(await isUnverifiedAfter(log, ['down', 'down']), false);
  await log.maintain((batch) => {
    unverifiedEntries.addAll(batch);
    unconfirmedEntries.add(batch, segment);
  });
  assert.equal(await isUnverifiedAfter(log, ['down', 'down']), true);
});
