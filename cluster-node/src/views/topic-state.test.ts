import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcToHex } from '@grapevine/shared/log/hlc.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import type { CheckedSegment } from '../store/log-store.ts';
import { segmentFrom } from '../store/stored-log.ts';
import { eraseEntries } from './erasure/erasure.ts';
import { MemoryLogStore } from './memory-log-store.fixture.ts';
import type { PageQuery } from './topic-pages.ts';

async function storeWith(...segments: readonly CheckedSegment[]): Promise<MemoryLogStore> {
  const store = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of segments) await store.log.commit([segment]);
  return store;
}

/** The state as `key=body`, oldest first. */
function stateOf({ log }: MemoryLogStore, query: Partial<PageQuery> = {}): string[] {
  const page = log.views.page({ topic: 'news', limit: 99, direction: 'forward', newestPerKey: true, ...query });
  return page.items.map(({ entry }) => `${entry.key}=${Buffer.from(entry.body)}`);
}

async function erase({ log }: MemoryLogStore, { segment }: CheckedSegment, seq: number): Promise<void> {
  await log.maintain((batch, indexes) => {
    const stored = segmentFrom(batch, segment.origin, segment.firstSeq);
    eraseEntries(batch, indexes, nodeTreeHash, stored, [seq]);
  });
}

test('the state has the newest message of each key, in topic order, and no others', async () => {
  const store = await storeWith(
    new OriginLog('a').segment([
      { key: 'x', body: '1' },
      { key: 'y', body: '1' },
      { body: 'without a key' },
      { key: 'x', body: '2' },
      { key: 'z', body: '1', topic: 'other' },
    ]),
  );
  assert.deepEqual(stateOf(store), ['y=1', 'x=2']);
  assert.deepEqual(stateOf(store, { direction: 'backward', limit: 1 }), ['x=2']);
  assert.deepEqual(stateOf(store, { filter: { key: 'y' } }), ['y=1']);
  assert.deepEqual(stateOf(store, { filter: { author: 'bob' } }), []);
  assert.deepEqual(stateOf(store, { topic: 'other' }), ['z=1']);
});

test('an empty body deletes a key until it is published again', async () => {
  const origin = new OriginLog('a');
  const store = await storeWith(origin.segment([{ key: 'x', body: '1' }]), origin.segment([{ key: 'x', body: '' }]));
  assert.deepEqual(stateOf(store), []);
  assert.deepEqual(stateOf(store, { filter: { key: 'x' } }), []);
  await store.log.commit([origin.segment([{ key: 'x', body: '2' }])]);
  assert.deepEqual(stateOf(store), ['x=2']);
});

test('a message that arrives late does not replace a newer one, nor bring an ended key back', async () => {
  const [late, other] = [new OriginLog('a'), new OriginLog('b', startHlc + 100n)];
  const store = await storeWith(
    other.segment([
      { key: 'x', body: 'new' },
      { key: 'ended', body: '' },
    ]),
    late.segment([
      { key: 'x', body: 'old' },
      { key: 'ended', body: 'old' },
      { key: 'y', body: 'only' },
    ]),
  );
  assert.deepEqual(stateOf(store), ['y=only', 'x=new']);
});

test('after the newest message was erased, the next older one is the state', async () => {
  const segment = new OriginLog('a').segment(['1', '2', '3', ''].map((body) => ({ key: 'x', body })));
  const store = await storeWith(segment);
  const found = [stateOf(store)];
  for (const seq of [3, 1, 2, 0]) {
    await erase(store, segment, seq);
    found.push(stateOf(store));
  }
  assert.deepEqual(found, [[], ['x=3'], ['x=3'], ['x=1'], []]);
});

/** The bodies of a page with the key `x`, and whether there are more before and after it. */
function historyOf({ log }: MemoryLogStore, query: Partial<PageQuery> = {}) {
  const page = log.views.page({ topic: 'news', limit: 99, direction: 'forward', filter: { key: 'x' }, ...query });
  return [page.hasPrevious, page.items.map(({ entry }) => `${Buffer.from(entry.body)}`), page.hasNext];
}

test('the history of a key fills its pages, however many other messages lie between', async () => {
  const origin = new OriginLog('a');
  const others = Array.from({ length: 255 }, () => ({ key: 'y' }));
  const segments = ['1', '', '3', '4'].map((body) => origin.segment([{ key: 'x', body }, ...others]));
  const store = await storeWith(...segments);
  assert.deepEqual(historyOf(store), [false, ['1', '', '3', '4'], false]);
  assert.deepEqual(historyOf(store, { limit: 3 }), [false, ['1', '', '3'], true]);
  assert.deepEqual(historyOf(store, { limit: 3, direction: 'backward' }), [true, ['', '3', '4'], false]);
  const { hlc, seq } = segments[2].entries[0];
  const third = { hlc: hlcToHex(hlc), origin: segments[2].segment.origin, seq };
  assert.deepEqual(historyOf(store, { after: third }), [true, ['4'], false]);
  assert.deepEqual(historyOf(store, { before: third, direction: 'backward' }), [false, ['1', ''], true]);
  assert.deepEqual(historyOf(store, { filter: { key: 'x', fromMs: 0 } })[1], ['1', '', '3', '4']);
  assert.deepEqual(historyOf(store, { filter: { key: 'x', untilMs: 0 } })[1], []);
  assert.deepEqual(historyOf(store, { filter: { key: 'x', author: 'bob' } })[1], []);
  assert.deepEqual(historyOf(store, { filter: { key: 'none' } }), [false, [], false]);
  for (const segment of [segments[1], segments[3]]) await erase(store, segment, segment.segment.firstSeq);
  assert.deepEqual(historyOf(store), [false, ['1', '3'], false]);
});
