import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { ErasureWriter } from '../../publishing/erasure-writer.ts';
import { finishedErasures } from '../../retention/finished-erasures.ts';
import { lateCopyEraser } from '../../retention/late-copy-eraser.ts';
import { RecordEraser } from '../../retention/record-eraser.ts';
import { spentMs } from '../../store/indexes/spent-keys.ts';
import { MemoryLogStore } from '../memory-log-store.fixture.ts';
import { spentKeyOf } from './erased-publishes.ts';
import { keyRecord } from './key-record.ts';
import { erasureRecord } from './requested-erasures.ts';

const startMs = hlcMs(startHlc);
const after = (ms) => packHlc(startMs + ms, 0);
const secret = { topic: 'chat', author: 'ann', idempotencyKey: 'k', body: 'secret' };

function stored({ entries, leafHashes }) {
  return { id: leafHashes.subarray(0, 32).toHex(), entry: entries[0] };
}

/** The segment by which a node erases a message. */
function erasureOf(origin, segment, atMs) {
  const message = stored(segment);
  const byKey = keyRecord('ann', { keys: [spentKeyOf(message, 0)], erasedAtMs: startMs + atMs });
  const records = [byKey, erasureRecord('ann', [{ ...message, topic: 'chat' }])];
  return origin.segment(records, after(atMs));
}

function bodiesIn({ log }, topic = 'chat') {
  const { items } = log.views.page({ topic, limit: 10, direction: 'forward' });
  return items.map(({ entry }) => new TextDecoder().decode(entry.body)).sort();
}

/** Runs the task of the node, whose erasures go to the log `own`. Returns the ids that they name. */
async function eraseLateCopies({ log }, own) {
  const named = [];
  const erase = async (requester, ids) => {
    named.push(...ids);
    const messages = ids.map((id) => ({ id, topic: log.views.topicOfMessage(id) }));
    assert.deepEqual([requester, messages[0].topic], ['ann', 'chat']);
    await log.commit([own.segment([erasureRecord(requester, messages)])]);
  };
  await lateCopyEraser({ erase }, log.erasures).step(new AbortController().signal);
  return named;
}

test('from its erasure on, no copy of a message is read, in whatever order the logs arrive', async () => {
  for (let seed = 1; seed <= 100; seed++) {
    const random = new SeededRandom(seed);
    const pick = (items) => items[random.below(items.length)];
    const erasedMs = pick([2_000, 3 * spentMs]);
    const freeMs = Math.max(erasedMs + 1, 1_000 + spentMs);
    const [crashed, retried, eraser, other, own] = ['a', 'b', 'c', 'd', 'e'].map((name) => new OriginLog(name));
    const copy = crashed.segment([secret], after(pick([1, 1_500, freeMs - 2])));
    const message = retried.segment([secret], after(1_000));
    const erasure = erasureOf(eraser, message, erasedMs);
    const kept = [{ ...secret, author: 'bob', body: 'of bob' }, ...pick([[], [{ ...secret, body: 'new' }]])];
    const later = other.segment(kept.toReversed(), after(freeMs));
    const waiting = [copy, message, erasure, later];
    let store = await MemoryLogStore.open(nodeTreeHash);
    while (waiting.length > 0) {
      const count = 1 + random.below(Math.min(2, waiting.length));
      await store.log.commit(Array.from({ length: count }, () => waiting.splice(random.below(waiting.length), 1)[0]));
      if (random.below(3) === 0) store = await store.crash();
      if (waiting.includes(erasure)) continue;
      const expected = waiting.includes(later) ? [] : kept.map(({ body }) => body).sort();
      assert.deepEqual(bodiesIn(store), expected, `seed ${seed}`);
      assert.equal(store.log.views.message(stored(copy).id), undefined, `seed ${seed}`);
    }
    await eraseLateCopies(store, own);
    assert.equal(store.log.views.internalEntry(crashed.id, 0, 0), undefined, `seed ${seed}: the text is on the disk`);
    assert.deepEqual(await eraseLateCopies(store, own), []);
  }
});

test('a late copy gets an erasure with its own id, also after a restart', async () => {
  const [crashed, retried, own] = ['a', 'b', 'c'].map((name) => new OriginLog(name));
  const [copy, message] = [crashed.segment([secret], after(1)), retried.segment([secret], after(1_000))];
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit([message, erasureOf(retried, message, 2_000)]);
  await store.log.commit([copy]);
  assert.deepEqual(await eraseLateCopies(await store.crash(), own), [stored(copy).id]);
});

test('of several late copies, each gets an erasure with its own id', async () => {
  const [first, second, retried, own] = ['a', 'b', 'c', 'd'].map((name) => new OriginLog(name));
  const copies = [first.segment([secret], after(1)), second.segment([secret], after(2))];
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit(copies);
  await store.log.commit([erasureOf(new OriginLog('e'), retried.segment([secret], after(1_000)), 2_000)]);
  assert.deepEqual((await eraseLateCopies(store, own)).sort(), copies.map((copy) => stored(copy).id).sort());
});

test('a message with a hidden duplicate stays when another message is erased', async () => {
  const [first, second] = ['a', 'b'].map((name) => new OriginLog(name));
  const message = first.segment([secret], after(0));
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit([message, erasureOf(first, message, 2_000)]);
  const kept = { ...secret, idempotencyKey: 'other' };
  await store.log.commit([first.segment([{ ...kept, body: 'first' }]), second.segment([kept], after(3_000))]);
  assert.deepEqual(bodiesIn(store), ['first']);
});

test('neither the arrival nor the pruning of an older erasure shortens what a newer one covers', async () => {
  const erasureAt = (name, ms) =>
    erasureOf(new OriginLog(name), new OriginLog('a').segment([secret], after(ms)), ms + 1);
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit([erasureAt('newer', 2 * spentMs)]);
  const older = erasureAt('older', 0);
  await store.log.commit([older]);
  store.log.erasures.forget(older.entries);
  await store.log.commit([new OriginLog('b').segment([secret], after(2 * spentMs))]);
  assert.deepEqual(bodiesIn(store), []);
});

test('the erasure of several messages gives each key its own message', async () => {
  const origin = new OriginLog('a');
  const messages = ['k', 'l'].map((idempotencyKey) => stored(origin.segment([{ ...secret, idempotencyKey }])));
  const record = keyRecord('ann', { keys: messages.map((message) => spentKeyOf(message, 0)), erasedAtMs: startMs });
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  await log.commit([new OriginLog('b').segment([record])]);
  assert.equal(log.views.earlierPublish('ann', 'l', new ManualClock(startMs)).id, messages[1].id);
});

test('the record of a key is pruned only after its late copies are erased', async () => {
  const [crashed, retried, own] = ['a', 'b', 'c'].map((name) => new OriginLog(name));
  const message = retried.segment([secret], after(1_000));
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit([message, erasureOf(retried, message, 2_000), crashed.segment([secret], after(1))]);
  const parts = { store: store.log, hash: nodeTreeHash, clock: new ManualClock(startMs + 2 * spentMs) };
  const keysAfterPruning = async () => {
    const eraser = new RecordEraser({
      ...parts,
      records: finishedErasures({ ms: 1_000, history: { includes: () => true } }),
    });
    await eraser.step(new AbortController().signal);
    return store.log.erasures.keys.size;
  };
  assert.equal(await keysAfterPruning(), 1);
  await eraseLateCopies(store, own);
  assert.equal(await keysAfterPruning(), 0);
});

test('a message with the same idempotency key in another topic is no copy', async () => {
  const [first, second] = ['a', 'b'].map((name) => new OriginLog(name));
  const message = first.segment([secret], after(1_000));
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit([message, erasureOf(first, message, 2_000)]);
  await store.log.commit([second.segment([{ ...secret, topic: 'news' }], after(1))]);
  assert.deepEqual(bodiesIn(store, 'news'), ['secret']);
});

test('a node that has only the erasure of a message knows its key for as long as it is spent', async () => {
  const message = new OriginLog('a').segment([secret], after(0));
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  await log.commit([erasureOf(new OriginLog('b'), message, 2_000)]);
  assert.equal(log.views.earlierPublish('ann', 'k', new ManualClock(startMs + spentMs - 1)).id, stored(message).id);
  assert.equal(log.views.earlierPublish('ann', 'k', new ManualClock(startMs + spentMs)), undefined);
});

test('an erasure that is written again after a fork spares a message that has used the key since', async () => {
  const [first, other, rescuer] = ['a', 'b', 'c'].map((name) => new OriginLog(name));
  const { entries } = erasureOf(new OriginLog('forked'), first.segment([secret], after(0)), 2_000);
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit([other.segment([{ ...secret, body: 'new' }], after(2 * spentMs))]);
  await store.log.commit([rescuer.segment(entries, after(3 * spentMs))]);
  assert.deepEqual(bodiesIn(store), ['new']);
});

/**
 * Writes the erasures of a store's node to the log `own`, and records as which kind they are charged to the disk's
 * reserve.
 */
function writerOf({ log }, own, agreedClock = systemClock) {
  const kinds = [];
  const publisher = {
    reserveWait: () => undefined,
    awaitReplicas: async () => undefined,
    async writeRecords(_author, records, _concern, kind) {
      kinds.push(kind);
      await log.commit([own.segment(records)]);
      return { results: [] };
    },
  };
  const writer = new ErasureWriter(log.views, publisher, agreedClock);
  return { kinds, erase: (requester, ids) => writer.erase(requester, ids, { acks: 1, timeoutMs: 0 }, []) };
}

test('the erasure of a late copy may use the reserve of a full disk, like that of its message', async () => {
  const [crashed, retried] = ['a', 'b'].map((name) => new OriginLog(name));
  const message = retried.segment([secret], after(1_000));
  const store = await MemoryLogStore.open(nodeTreeHash);
  const writer = writerOf(store, retried);
  await store.log.commit([message]);
  await writer.erase('ann', [stored(message).id]);
  await store.log.commit([crashed.segment([secret], after(1))]);
  await lateCopyEraser(writer, store.log.erasures).step(new AbortController().signal);
  await writer.erase('ann', [stored(message).id, '0'.repeat(64)]);
  assert.deepEqual(writer.kinds, ['freeing', 'freeing', 'new']);
});

test('an erasure covers copies up to the time of most members, whatever the clock of its own node says', async () => {
  const [ahead, absent, other] = ['a', 'b', 'c'].map((name) => new OriginLog(name));
  const message = new OriginLog('d').segment([secret], after(0));
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit([message, ahead.segment([{ topic: 'news' }], after(5 * spentMs))]);
  await writerOf(store, ahead, new ManualClock(startMs + 2 * spentMs)).erase('ann', [stored(message).id]);
  await store.log.commit([absent.segment([secret], after(2 * spentMs - 1))]);
  await store.log.commit([other.segment([{ ...secret, body: 'new' }], after(2 * spentMs))]);
  assert.deepEqual(bodiesIn(store), ['new']);
});

test('a late copy wakes the task that erases it', async () => {
  const [crashed, retried] = ['a', 'b'].map((name) => new OriginLog(name));
  const message = retried.segment([secret], after(1_000));
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  let wakes = 0;
  lateCopyEraser({}, log.erasures).hurryWith(() => wakes++);
  await log.commit([message, erasureOf(retried, message, 2_000)]);
  assert.equal(wakes, 0);
  await log.commit([crashed.segment([secret], after(1))]);
  assert.equal(wakes, 1);
});

test('a start searches about one run of the index for each erased key, however many runs there are', async (t) => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const keys = [];
  for (let i = 0; i < 60; i++) {
    const segment = origin.segment(Array.from({ length: 250 }, (_, j) => ({ ...secret, idempotencyKey: `${i} ${j}` })));
    await store.log.commit([segment]);
    if (i === 0) keys.push(...segment.entries.map((entry) => spentKeyOf({ id: '0'.repeat(64), entry }, 0)));
  }
  await store.log.commit([origin.segment([keyRecord('ann', { keys, erasedAtMs: startMs })])]);
  const disk = store.disk.crash();
  const get = t.mock.method(disk, 'get');
  await MemoryLogStore.open(nodeTreeHash, disk);
  const chunks = get.mock.calls.filter(({ arguments: [table] }) => table === 'runs').length;
  assert.ok(chunks >= keys.length && chunks < 2 * keys.length, `${chunks} chunks`);
});
