import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { TopicAccess } from '@grapevine/shared/identity/topic-access.ts';
import { erasuresTopic } from '@grapevine/shared/log/internal-topics.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { running } from '../background/scheduler.fixture.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { withCopies } from '../publishing/erasure-writer.ts';
import { wasRequested } from '../store/erasure-notes/erased-on-request.ts';
import { noteOwnRemains, remains } from '../store/erasure-notes/remains.ts';
import { seqKey } from '../store/keys.ts';
import { listQuarantined, putQuarantined } from '../store/quarantine.ts';
import { erasureRecord } from '../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { showReturned } from '../views/projection.ts';
import { readableViews } from '../views/reading/readable-views.ts';
import { Eraser } from './eraser.ts';
import { Slice } from './slice.ts';

const clock = new ManualClock();

function newEraser({ log }, wipe = async () => undefined, onCorruption = (corruption) => assert.fail(corruption)) {
  return new Eraser({
    erasures: log.erasures,
    store: log,
    wipe,
    hash: nodeTreeHash,
    clock,
    logger: createLogger({ name: 'test', level: 'silent' }),
    onCorruption,
  });
}

function eraserOf(store) {
  const eraser = newEraser(store);
  return async () => {
    while (await eraser.slice());
    return eraser.erased;
  };
}

const idsOf = ({ leafHashes }) =>
  Array.from({ length: leafHashes.length / 32 }, (_, i) => toHex(leafHashes.subarray(32 * i, 32 * i + 32)));
const textsIn = ({ disk }) =>
  Buffer.concat(
    [...disk.range('segments', { from: new Uint8Array(1), to: new Uint8Array(64).fill(255) })].map(
      ([, value]) => value,
    ),
  )
    .toString('latin1')
    .match(/secret \d/g) ?? [];
const request = (ids) =>
  erasureRecord(
    'ann',
    ids.map((id) => ({ id, topic: 'news' })),
  );

test('a requested erasure takes effect when it is flushed, on reads, totals and the digests that caches compare', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const { log } = store;
  const { views } = log;
  const [author, other] = [new OriginLog('a'), new OriginLog('b')];
  const segment = author.segment([{ body: 'secret 0' }, { body: 'secret 1' }, { body: 'secret 2', topic: 'rare' }]);
  const [first, , rare] = idsOf(segment);
  await log.commit([segment]);
  const before = views.topic('news');
  await log.commit([other.segment([request([first, rare])])]);
  assert.notEqual(views.topic('news')?.digest, before?.digest);
  assert.deepEqual([views.message(first), views.message(rare)], [undefined, undefined]);
  const bodies = () =>
    views.page({ topic: 'news', limit: 9, direction: 'forward' }).items.map(({ entry }) => entry.seq);
  assert.deepEqual(bodies(), [1]);
  assert.deepEqual(textsIn(store), ['secret 1']);
  assert.deepEqual(views.locate(first), { origin: author.id, seq: 0 });
  assert.deepEqual([views.topic('news')?.count, views.topic('rare')], [1, undefined]);
});

/** A retried publish that two nodes accepted, each in its own log. The first copy hides the second. */
function retriedPublish() {
  const [first, second] = [new OriginLog('a'), new OriginLog('b', startHlc + 50n)];
  const message = { body: 'secret 0', idempotencyKey: 'k' };
  const segments = [first.segment([message]), second.segment([message, { ...message, topic: 'other' }])];
  return { segments, ids: segments.flatMap(idsOf) };
}

test('a request to erase a message names its copies in the same topic, whichever id it was given', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const { segments, ids } = retriedPublish();
  await log.commit(segments);
  for (const id of ids.slice(0, 2)) {
    const named = withCopies(log.views, [id]);
    assert.deepEqual(new Set(named.map((one) => one.id)), new Set(ids.slice(0, 2)));
    assert.ok(named.every(({ topic }) => topic === 'news'));
  }
  assert.deepEqual(withCopies(log.views, [ids[2]]), [{ id: ids[2], topic: 'other' }]);
});

test('files are wiped of a message whose key another one took over, also after a crash', async () => {
  const { segments, ids } = retriedPublish();
  const store = await MemoryLogStore.open(nodeTreeHash);
  await store.log.commit(segments);
  await store.log.commit([new OriginLog('c').segment([request([ids[0]])])]);
  const restarted = await store.crash();
  const wiped = [];
  const eraser = newEraser(restarted, async (positions) => void wiped.push(...positions));
  while (await eraser.slice());
  await eraser.wipe(new AbortController().signal);
  const position = toHex(seqKey(segments[0].segment.origin, 0));
  assert.ok(wiped.some(({ table, key }) => table === 'segments' && toHex(key) === position));
});

test('a reader gets the next message with a key, in whatever order the messages and the request arrive', async () => {
  const { segments, ids } = retriedPublish();
  const [first, second] = segments;
  const erasure = new OriginLog('c').segment([request([ids[0]])]);
  for (const order of [
    [first, second, erasure],
    [first, erasure, second],
    [erasure, second, first],
  ]) {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    // Commits that do not wait for each other are written in transactions of their own.
    await Promise.all(order.map((segment) => Promise.resolve().then(() => log.commit([segment]))));
    const { items } = log.views.since(new Map(), new Set(['news']), 9);
    assert.deepEqual(
      items.map(({ id }) => id),
      [ids[1]],
    );
  }
});

test('files are wiped after erasures, and again after a failure or a restart, but not without a reason', async () => {
  let store = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const segment = origin.segment([{ body: 'secret 0' }, { body: 'stays' }]);
  await store.log.commit([segment, origin.segment([request([idsOf(segment)[0]])])]);
  const wiped = [];
  const eraser = newEraser(store, async () => {
    throw new Error('no space left');
  });
  while (await eraser.slice());
  await assert.rejects(eraser.wipe(new AbortController().signal), /no space/);
  store = await store.crash();
  const next = newEraser(store, async (positions) => void wiped.push(...positions));
  while (await next.slice());
  await next.wipe();
  const position = toHex(seqKey(origin.id, 0));
  assert.deepEqual(
    wiped.map(({ table, key }) => [table, toHex(key)]),
    [
      ['segments', position],
      ['quarantine', position],
    ],
  );
  clock.advance(60_000);
  await next.wipe();
  assert.equal(wiped.length, 2);
});

test('a message is erased in the next pass if the disk fails in one', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const segment = origin.segment([{ body: 'secret 0' }]);
  await store.log.commit([segment, origin.segment([request(idsOf(segment))])]);
  let isFull = true;
  const maintain = (change) => (isFull ? Promise.reject(new Error('no space left')) : store.log.maintain(change));
  const log = { erasures: store.log.erasures, flushed: store.log.flushed, maintain };
  const eraser = newEraser({ log });
  await assert.rejects(eraser.slice(), /no space/);
  isFull = false;
  await eraser.slice();
  assert.deepEqual(textsIn(store), []);
});

test('corrupted bytes that are kept of an erased message are deleted too', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const segment = origin.segment([{ body: 'x' }, { body: 'y' }]);
  const record = { origin: origin.id, foundMs: 1, repairedMs: 2, reason: 'a test', bytes: Uint8Array.of(1, 2, 3) };
  await store.log.commit([segment, origin.segment([{ body: 'z' }])]);
  await store.log.maintain((batch) => {
    putQuarantined(batch, { ...record, firstSeq: 0, endSeq: 2 });
    putQuarantined(batch, { ...record, firstSeq: 2, endSeq: 3 });
  });
  await store.log.commit([origin.segment([request([idsOf(segment)[1]])])]);
  await eraserOf(store)();
  const kept = [...listQuarantined(store.log.flushed)].map(({ firstSeq, bytes }) => [firstSeq, bytes.length]);
  assert.deepEqual(kept, [
    [0, 0],
    [2, 3],
  ]);
});

test('only callers who may read the topic can tell that a message was erased', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const author = new OriginLog('a');
  const segment = author.segment([{ topic: 'news' }, { topic: 'news', erased: true }]);
  const [id, expired] = idsOf(segment);
  await log.commit([segment, author.segment([request([id])])]);
  const found = (patterns) => {
    const views = readableViews(log.views, new TopicAccess(patterns));
    return [id, expired].map((one) => views.message(one) ?? views.locate(one)?.seq);
  };
  assert.deepEqual(found(['*']), [0, 1]);
  assert.deepEqual(found(['new*']), [0, undefined], 'the topic of an expired message is not known');
  assert.deepEqual(found(['old*']), [undefined, undefined]);
});

test('a reader can ask which messages were erased since its last read, in the topics that it may read', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const segment = origin.segment([{ topic: 'news' }, { topic: 'news' }, { topic: 'news' }]);
  const ids = idsOf(segment);
  await log.commit([segment, origin.segment([{ topic: 'other' }, request([ids[0]])])]);
  const before = log.views.vector();
  await log.commit([origin.segment([request([ids[1], ids[2]])])]);
  const erased = (since, topics, patterns = ['*']) =>
    readableViews(log.views, new TopicAccess(patterns))
      .erasures(since, log.views.vector(), new Set(topics))
      .map(({ id }) => ids.indexOf(id));
  assert.deepEqual(erased(new Map(), []), [0, 1, 2]);
  assert.deepEqual(erased(before, ['news']), [1, 2]);
  assert.deepEqual(erased(before, ['other']), []);
  assert.deepEqual(erased(before, [], ['new*']), [1, 2]);
  assert.deepEqual(erased(before, [], ['old*']), []);
});

test('messages that arrive after their erasure was requested, or after a restart, are erased too', async () => {
  let store = await MemoryLogStore.open(nodeTreeHash);
  const [away, other] = [new OriginLog('a'), new OriginLog('b')];
  const segments = [0, 1].map((i) => away.segment([{ body: `secret ${i}` }]));
  await store.log.commit([other.segment([request(segments.flatMap(idsOf))])]);
  await store.log.commit([segments[0]]);
  assert.deepEqual(store.log.views.since(new Map(), new Set(), 9).items, []);
  // The process ends before the body is erased.
  store = await store.crash();
  await store.log.commit([segments[1]]);
  assert.deepEqual(store.log.views.since(new Map(), new Set(), 9).items, []);
  assert.equal(await eraserOf(store)(), 2);
  assert.deepEqual(textsIn(store), []);
});

test('a body that a repair brought back is erased again', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const [author, other] = [new OriginLog('a'), new OriginLog('b')];
  const segment = author.segment([{ body: 'secret 0' }, { body: 'stays' }]);
  const [id] = idsOf(segment);
  await store.log.commit([segment, other.segment([request([id])])]);
  const run = eraserOf(store);
  await run();
  await store.log.maintain((batch) => {
    batch.put('segments', seqKey(author.id, 0), segment.segment.bytes);
    showReturned(batch, segment);
    const range = { origin: author.id, firstSeq: 0, endSeq: 2 };
    putQuarantined(batch, { ...range, foundMs: 1, repairedMs: 2, reason: 'a test', bytes: new Uint8Array(0) });
  });
  assert.deepEqual(textsIn(store), ['secret 0']);
  assert.equal(store.log.views.message(id), undefined, 'reads never show it');
  await run();
  assert.deepEqual(textsIn(store), []);
});

test('an erasure that corruption prevents is repeated after a minute, and finished ones are not checked again', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const [author, other] = [new OriginLog('a'), new OriginLog('b')];
  const segments = [0, 1].map((i) => author.segment([{ body: `secret ${i}` }]));
  await store.log.commit(segments);
  const replaceFirst = (value) => store.disk.write([{ table: 'segments', key: seqKey(author.id, 0), value }]);
  await replaceFirst(segments[0].segment.bytes.subarray(0, -1));
  await store.log.commit([other.segment([request(segments.flatMap(idsOf))])]);
  const corruption = [];
  const eraser = newEraser(store, undefined, (one) => corruption.push(one));
  while (await eraser.slice());
  assert.equal(corruption.length, 1);
  await replaceFirst(segments[0].segment.bytes);
  assert.equal(await eraser.slice(), false);
  assert.deepEqual(textsIn(store), ['secret 0']);
  clock.advance(60_000);
  while (await eraser.slice());
  assert.deepEqual(textsIn(store), []);
  clock.advance(24 * 3_600_000);
  assert.equal(await eraser.slice(), false);
});

test('records are in no list, and text in their topic erases nothing', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const { log } = store;
  const origin = new OriginLog('a');
  const segment = origin.segment([{ body: 'kept' }]);
  const [id] = idsOf(segment);
  const forged = new TextDecoder('latin1').decode(request([id]).body);
  await log.commit([segment, origin.segment([request(['0'.repeat(64)]), { topic: erasuresTopic, body: forged }])]);
  const { views } = log;
  assert.notEqual(views.message(id), undefined);
  assert.deepEqual(
    views.topics(9).map(({ name }) => name),
    ['news'],
  );
  assert.equal(views.topic(erasuresTopic), undefined);
  assert.deepEqual(views.page({ topic: erasuresTopic, limit: 9, direction: 'forward' }).items, []);
  assert.deepEqual(
    views.since(new Map(), new Set(), 9).items.map((message) => message.id),
    [id],
  );
});

test('a request for many messages erases some at once, and the others soon', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const segment = origin.segment(Array.from({ length: 40 }, (_, i) => ({ body: `secret ${i % 10}` })));
  await store.log.commit([segment, origin.segment([request(idsOf(segment))])]);
  assert.equal(textsIn(store).length, 24);
  assert.equal(await eraserOf(store)(), 24);
  assert.deepEqual(textsIn(store), []);
});

test('a request for a message that retention has erased is marked and wiped once, also after a crash', async () => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const checked = new OriginLog('a').segment([{ body: 'secret 0' }]);
  const { segment } = checked;
  await store.log.commit([checked]);
  await store.log.maintain((batch, indexes) => new Slice(batch, indexes, nodeTreeHash).erase(segment, [0]));
  await store.log.commit([new OriginLog('b').segment([request(idsOf(checked))])]);
  let wipes = 0;
  let restarted = store;
  for (let start = 0; start < 2; start++) {
    restarted = await restarted.crash();
    const eraser = newEraser(restarted, async () => void wipes++);
    while (await eraser.slice());
    await eraser.wipe(new AbortController().signal);
    assert.deepEqual([wasRequested(restarted.log.flushed, segment.origin, 0), wipes], [true, 1]);
  }
});

test('a wipe that has to wait follows after its pause, also on a node without records of erasures', async (t) => {
  const store = await MemoryLogStore.open(nodeTreeHash);
  const { log } = store;
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const eraser = newEraser(store);
  const wipe = t.mock.method(eraser, 'wipe');
  const pass = async () => {
    t.mock.timers.tick(500);
    await new Promise(setImmediate);
    await wipe.mock.calls.at(-1).result;
    await new Promise(setImmediate);
    return remains(log.flushed).length > 0;
  };
  const scheduler = running(eraser);
  const left = [];
  for (const seq of [0, 1]) {
    await log.maintain((batch) => noteOwnRemains(batch, new OriginLog('a').id, seq));
    log.erasures.onDue();
    left.push(await pass());
  }
  clock.advance(2_000);
  left.push(await pass());
  await scheduler.stop();
  assert.deepEqual(left, [false, true, false]);
});

test('the check of old erasures after a start leaves turns of the event loop to requests', async () => {
  const earlier = await MemoryLogStore.open(nodeTreeHash);
  const author = new OriginLog('a');
  const segment = author.segment(Array(100).fill({}));
  await earlier.log.commit([segment, author.segment([request(idsOf(segment))])]);
  await eraserOf(earlier)();
  const store = await earlier.crash();
  const step = newEraser(store).step(new AbortController().signal);
  assert.equal(await Promise.race([step, nextTurn('served')]), 'served');
  await step;
  assert.deepEqual(store.log.erasures.takeDue(1), []);
});
