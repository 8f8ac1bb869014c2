import assert from 'node:assert/strict';
import { test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import {
  erasuresTopic,
  plansTopic,
  queuesTopic,
  resultsTopic,
  revocationsTopic,
} from '@grapevine/shared/log/internal-topics.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { keyOwner } from '../../../test/fixtures/key-owner.ts';
import { nodeTreeHash as hash } from '../network/crypto/node-tree-hash.ts';
import { planDraft } from '../queues/core/plans/plan-bytes.ts';
import { storedKeys } from '../queues/driver/reading/stored-keys.ts';
import { replacedPlans } from '../queues/driver/retention/replaced-plans.ts';
import { readCut, writeCut } from '../retention/progress.ts';
import { keepMs } from '../retention/record-eraser.ts';
import { RetentionRules } from '../retention/rules.ts';
import { Sweeper } from '../retention/sweeper.ts';
import { hasRemains } from '../store/erasure-notes/remains.ts';
import { putQuarantined } from '../store/quarantine.ts';
import { endRecord } from '../views/erasure/ended-repetitions.ts';
import { versionsBefore, versionsRecord } from '../views/erasure/erased-versions.ts';
import { eraseEntries } from '../views/erasure/erasure.ts';
import { erasureRecord } from '../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { walkForward } from '../views/postings.ts';
import { revocationRecord } from '../views/records/revocation-record.ts';
import { createSweepers } from './create-sweepers.ts';

const graceMs = 100_000;
const startMs = hlcMs(startHlc);
const rules = new RetentionRules([
  { topics: 'state', keep: 'newest-per-key', maxAgeSeconds: 30 },
  { topics: 'small', maxBytes: 1 },
]);
const unknownId = 'f'.repeat(64);

async function openNode({ prunes = true } = {}) {
  const { log } = await MemoryLogStore.open(hash);
  const [origin, clock] = [new OriginLog('a'), new ManualClock(startMs)];
  const parts = {
    store: log,
    hash,
    clock,
    logger: createLogger({ name: 'test', level: 'silent' }),
    onCorruption: assert.fail,
    grace: prunes ? { ms: graceMs, history: { includes: () => node.isCommon } } : undefined,
    work: { isNeeded: () => node.isNeeded },
  };
  const sweepers = createSweepers(parts, rules, [
    {
      name: 'test',
      topic: queuesTopic,
      everyMs: 1,
      isObsolete: () => true,
    },
    replacedPlans(({ number }) => number === 1, storedKeys(log.views, systemClock, assert.fail)),
  ]);
  const node = {
    log,
    origin,
    parts,
    isCommon: true,
    isNeeded: false,
    async add(draft) {
      const checked = origin.segment([draft]);
      await log.commit([checked]);
      return { ...checked.entries[0], id: toHex(checked.leafHashes), segment: checked.segment };
    },
    erase: ({ segment, seq }) => log.maintain((batch, indexes) => eraseEntries(batch, indexes, hash, segment, [seq])),
    quarantine(repairedMs) {
      const range = {
        origin: 'b'.repeat(32),
        firstSeq: 0,
        endSeq: 1,
        foundMs: 1,
        reason: '',
        bytes: new Uint8Array(),
      };
      return log.maintain((batch) => putQuarantined(batch, { ...range, repairedMs }));
    },
    /** Searches twice, each time after `stepMs`. Returns the number of entries that `topic` still has. */
    async left(topic, stepMs = graceMs) {
      for (let i = 0; i < 2; i++) {
        clock.advance(stepMs);
        for (const sweeper of sweepers) await sweeper.run();
      }
      return walkForward(log.flushed, topic).toArray().length;
    },
  };
  return node;
}

for (const erased of ['nothing', 'another message', 'its message']) {
  const isWiped = erased === 'its message';
  test(`a replaced plan goes after a minute, ${isWiped ? 'with' : 'without'} a wipe if ${erased} was erased`, async () => {
    const node = await openNode({ prunes: false });
    const message = {
      topic: 'cards',
      author: 'ann',
      contentType: 'text/plain',
      headers: {},
      body: Uint8Array.of(1),
      idempotencyKey: 'once',
    };
    const add = (number) =>
      node.add(planDraft({ slot: 0, epoch: 1, number, validMs: 5_000, messages: [message] }, 'node-1'));
    const { origin, seq } = await add(1);
    await node.add(message);
    await add(2);
    const id = isWiped ? keyOwner(node.log.views, 'ann', 'once').id : unknownId;
    if (erased !== 'nothing') await node.add(erasureRecord('ann', [{ id, topic: 'cards' }]));
    assert.equal(await node.left(plansTopic, 25_000), 2);
    assert.equal(await node.left(plansTopic, 25_000), 1);
    assert.equal(hasRemains(node.log.flushed, origin, seq), isWiped);
  });
}

test('a repeated plan is wiped if its message was erased, and another one has soon reused the idempotency key', async () => {
  const node = await openNode({ prunes: false });
  const message = { topic: 'cards', author: 'ann', contentType: 'text/plain', headers: {}, idempotencyKey: 'once' };
  const messages = [{ ...message, body: Uint8Array.of(1) }];
  const add = (number) => node.add(planDraft({ slot: 0, epoch: 1, number, validMs: 80_000, messages }, 'node-1'));
  const { origin, seq } = await add(1);
  await node.add(messages[0]);
  await add(2);
  const { id } = keyOwner(node.log.views, 'ann', 'once');
  await node.add(erasureRecord('ann', [{ id, topic: 'cards' }]));
  await node.log.commit([node.origin.segment([{ ...message, body: Uint8Array.of(2) }], packHlc(startMs + 50_000, 0))]);
  const reuser = keyOwner(node.log.views, 'ann', 'once').entry;
  assert.deepEqual([reuser.body[0], hlcMs(reuser.hlc)], [2, startMs + 50_000]);
  assert.equal(await node.left(plansTopic, 50_000), 1);
  assert.equal(hasRemains(node.log.flushed, origin, seq), true);
});

const lasting = {
  'the record of an erasure': erasureRecord('ann', [{ id: unknownId, topic: 'news' }]),
  'the deletion of a key': { topic: 'state', key: 'k', body: '' },
  'the result of a pruned job': { topic: resultsTopic, key: unknownId },
};
for (const [name, draft] of Object.entries(lasting)) {
  test(`${name} goes when it is old, every member has it, and nothing is corrupted`, async () => {
    const node = await openNode();
    await node.add(draft);
    assert.equal(await node.left(draft.topic, 0.4 * graceMs), 1, 'young');
    node.isCommon = false;
    assert.equal(await node.left(draft.topic, keepMs), 1, 'a member lacks it');
    node.isCommon = true;
    await node.quarantine(undefined);
    assert.equal(await node.left(draft.topic), 1, 'damage');
    await node.quarantine(2);
    assert.equal(await node.left(draft.topic), 0);
  });

  test(`${name} stays without pruning`, async () => {
    const node = await openNode({ prunes: false });
    await node.add(draft);
    assert.equal(await node.left(draft.topic, keepMs), 1);
  });
}

test('an erasure outlasts its message, and then leaves memory and the limits', async (t) => {
  const { log, add, erase, left } = await openNode();
  const late = new OriginLog('b').segment([{}]);
  const named = [{ id: toHex(late.leafHashes), topic: 'news' }];
  for (const requester of ['ann', 'bob']) await add(erasureRecord(requester, named));
  await add(erasureRecord('ann', [{ id: unknownId, topic: 'news' }]));
  await log.commit([late]);
  const onForgotten = t.mock.method(log.erasures, 'onForgotten');
  assert.equal(await left(erasuresTopic), 2);
  assert.deepEqual(log.views.erasedCounts('ann'), { all: 1, own: 1 });
  await erase({ segment: late.segment, seq: 0 });
  assert.equal(await left(erasuresTopic), 0);
  for (const requester of ['ann', 'bob']) assert.deepEqual(log.views.erasedCounts(requester), { all: 0, own: 0 });
  assert.equal(onForgotten.mock.callCount(), 2);
});

test('an erasure outlasts the results of its job, and a record of an unknown kind stays', async () => {
  const { add, left } = await openNode();
  await add(lasting['the record of an erasure']);
  await add(lasting['the result of a pruned job']);
  await add({ topic: erasuresTopic, body: Uint8Array.of(0xff, 99) });
  assert.equal(await left(erasuresTopic), 2);
  assert.equal(await left(erasuresTopic), 1);
});

test('the end of a repetition outlasts the repeated message', async () => {
  const { log, add, erase, left } = await openNode();
  const repeated = await add({ key: 'k', headers: { 'grapevine-cron': '* * * * *' } });
  await add(endRecord(log.views, 'ann', (await add({ key: 'k' })).id));
  assert.deepEqual([await left(erasuresTopic), log.views.hasEnded(repeated.id, 'g')], [1, true]);
  await erase(repeated);
  assert.deepEqual([await left(erasuresTopic), log.views.hasEnded(repeated.id, 'g')], [0, false]);
});

test('an erasure of versions outlasts those of its author', async () => {
  const { log, add, erase, left } = await openNode();
  const own = await add({ key: 'k', author: 'ann' });
  await add({ key: 'k', author: 'bob' });
  await add(versionsRecord(versionsBefore(await add({ key: 'k', author: 'ann' }))));
  assert.equal(await left(erasuresTopic), 1);
  await erase(own);
  assert.equal(await left(erasuresTopic), 0);
  log.erasedVersions.due.clear();
  log.erasedVersions.committed({ entries: [own] });
  assert.equal(log.erasedVersions.due.size, 0);
});

test('the deletion of a key outlasts older messages and its job', async () => {
  const node = await openNode();
  const older = await node.add({ topic: 'state', key: 'k' });
  await node.add(lasting['the deletion of a key']);
  assert.equal(await node.left('state'), 2);
  await node.erase(older);
  node.isNeeded = true;
  assert.equal(await node.left('state'), 1);
  node.isNeeded = false;
  assert.equal(await node.left('state'), 0);
});

test('deletions of keys go after the age of their rule, in several slices, and nothing else does', async () => {
  const { log, origin, add, left } = await openNode();
  await add({ topic: 'kept', key: 'k', body: '' });
  for (const part of 'abc') {
    const drafts = Array.from({ length: 250 }, (_, i) => ({ topic: 'state', key: part + i, body: i < 10 ? '' : 'v' }));
    await log.commit([origin.segment(drafts)]);
  }
  assert.equal(await left('state', 0.6 * graceMs), 750);
  assert.deepEqual([await left('state'), await left('kept')], [720, 1]);
});

test('an old result stays if its job is missing only for a while', async () => {
  const { log, parts, add, left } = await openNode();
  const job = new OriginLog('b').segment([{}]);
  await add({ topic: resultsTopic, key: toHex(job.leafHashes) });
  parts.clock.advance(keepMs);
  assert.equal(await left(resultsTopic, 1), 1);
  await log.commit([job]);
  assert.equal(await left(resultsTopic), 1);
});

test('queue records go after the grace period if every member has them, and otherwise after an hour', async () => {
  const node = await openNode();
  await node.add({ topic: queuesTopic });
  assert.deepEqual([await node.left(queuesTopic, 1_000), await node.left(queuesTopic)], [1, 0]);
  await node.add({ topic: queuesTopic });
  node.isCommon = false;
  assert.deepEqual([await node.left(queuesTopic), await node.left(queuesTopic, keepMs)], [1, 0]);
});

test('the revocation of an operator outlasts a sign-out by the grace period', async () => {
  const { add, left } = await openNode();
  for (const kind of ['session', 'token']) await add(revocationRecord('ada', { kind, id: 'a', expiresMs: startMs }));
  await add(revocationRecord('ada', { kind: 'token', id: 'valid', expiresMs: startMs + keepMs }));
  assert.deepEqual([await left(revocationsTopic, 301_000), await left(revocationsTopic)], [2, 1]);
});

test('a cut goes when no message before it is left or can arrive', async () => {
  const node = await openNode();
  const message = await node.add({ topic: 'small' });
  await node.log.maintain((batch) => writeCut(batch, 'small', message));
  const hasCut = () => node.left('small').then(() => readCut(node.log.flushed, 'small') !== undefined);
  assert.equal(await hasCut(), true);
  await node.erase(message);
  node.isCommon = false;
  assert.equal(await hasCut(), true);
  node.isCommon = true;
  assert.equal(await hasCut(), false);
});

test('only searching in vain makes the pause longer than the grace period', async () => {
  const { parts, add } = await openNode();
  const due = [await add({})];
  const step = (slice) => {
    parts.clock.advance(10_000);
    for (const { segment, seq } of due.splice(0)) slice.erase(segment, [seq]);
  };
  const sweeper = new Sweeper(parts, { name: 'test', everyMs: keepMs, step });
  assert.deepEqual([await sweeper.step(), await sweeper.step(), await sweeper.step()], [graceMs, 500_000, 500_000]);
});
