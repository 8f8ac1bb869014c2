import assert from 'node:assert/strict';
import { describe, test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, type TestMessage } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { keyOwner } from '../../../test/fixtures/key-owner.ts';
import { cutLog } from '../integrity/forks/cut-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { recentMessages } from '../store/indexes/indexes.ts';
import { tileKey } from '../store/keys.ts';
import type { CheckedSegment } from '../store/log-store.ts';
import { MemoryKeyValue } from '../store/memory-key-value.fixture.ts';
import { IndexedLogStore } from './indexed-log-store.ts';
import { MemoryLogStore } from './memory-log-store.fixture.ts';

function idOf({ leafHashes }: CheckedSegment, i: number): string {
  return leafHashes.subarray(32 * i, 32 * (i + 1)).toHex();
}

/** Enough messages that the indexes flush their records from memory. */
function many(): TestMessage[][] {
  return Array.from({ length: 20 }, (_, n) => Array.from({ length: 250 }, (_, i) => ({ idempotencyKey: `${n}/${i}` })));
}

describe('a log store with pending writes', () => {
  test('shows nothing of a commit before it is flushed (D1)', async () => {
    const store = await MemoryLogStore.open(nodeTreeHash);
    const { log, disk } = store;
    const origin = new OriginLog('a');
    await log.commit([origin.segment([{ topic: 'old' }])]);
    disk.hold();
    const pending = origin.segment([{ topic: 'new', idempotencyKey: 'k' }, { topic: 'old' }]);
    const committed = log.commit([pending]);
    // The commit is projected and waits for the disk.
    while (!disk.waiting) await Promise.resolve();
    const { views } = log;
    assert.deepEqual(views.vector(), new Map([[origin.id, 1]]));
    assert.equal(views.locate(idOf(pending, 0)), undefined);
    assert.equal(views.message(idOf(pending, 0)), undefined);
    assert.equal(keyOwner(views, 'ann', 'k'), undefined);
    assert.equal(views.topic('new'), undefined);
    assert.equal(views.topic('old')?.count, 1);
    assert.equal(views.page({ topic: 'old', limit: 9, direction: 'backward' }).items.length, 1);
    assert.equal(views.since(new Map(), new Set(), 9).items.length, 1);
    disk.release();
    await committed;
    assert.equal(views.locate(idOf(pending, 0))?.seq, 1);
    assert.equal(keyOwner(views, 'ann', 'k')?.entry.seq, 1);
  });

  test('accepts a commit to a log whose last tile is lost', async () => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    await log.commit([origin.segment([{}, {}, {}])]);
    disk.overwrite('tiles', tileKey(origin.id, 0, 0), undefined);
    const next = origin.segment([{}]);
    await log.commit([next]);
    assert.equal(log.tree(origin.id).node(0, 3).toHex(), idOf(next, 0));
    assert.throws(() => log.tree(origin.id).node(0, 0), { code: 'DATA_DAMAGED' });
  });

  test('accepts commits after a start with a lost tile of recent messages', async () => {
    const store = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    const keyed = (n: number) => Array.from({ length: 256 }, (_, i) => ({ idempotencyKey: `${n}/${i}` }));
    for (let n = 0; n < recentMessages / 256; n++) await store.log.commit([origin.segment(keyed(n))]);
    await store.disk.write([{ table: 'tiles', key: tileKey(origin.id, 0, 0), value: undefined }]);
    const { log } = await store.crash();
    await log.commit([origin.segment([{ idempotencyKey: 'last' }])]);
    assert.equal(keyOwner(log.views, 'ann', 'last')?.entry.seq, recentMessages);
  });

  test('finds recent messages and accepts commits after its database was closed for a while', async (t) => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    const [first, second] = [origin.segment([{}]), origin.segment([{}])];
    await log.commit([first]);
    for (const read of ['get', 'range'] as const) t.mock.method(disk, read, () => assert.fail('closed'));
    await assert.rejects(log.commit([second]), /closed/);
    t.mock.restoreAll();
    assert.equal(log.views.locate(idOf(first, 0))?.seq, 0);
    await log.commit([second]);
  });

  test('rejects maintenance while its database is closed after a failed write', async (t) => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const segment = new OriginLog('a').segment([{}]);
    t.mock.method(disk, 'write', () => Promise.reject(new Error('full')));
    await assert.rejects(log.commit([segment]), /full/);
    for (const read of ['get', 'range'] as const) t.mock.method(disk, read, () => assert.fail('closed'));
    const maintained = log.maintain((batch) => batch.get('topics', Uint8Array.of(1)));
    await assert.rejects(maintained, /closed/);
    t.mock.restoreAll();
    await log.commit([segment]);
  });

  test('has all flushed data after a crash and accepts new commits', async () => {
    const origin = new OriginLog('a');
    let store = await MemoryLogStore.open(nodeTreeHash);
    const segments = many().map((messages) => origin.segment(messages));
    const kept = segments.slice(0, 18);
    for (const segment of kept) await store.log.commit([segment]);
    store.disk.hold();
    const lost = store.log.commit(segments.slice(18));
    while (!store.disk.waiting) await Promise.resolve();
    store = await store.crash();
    assert.equal(store.log.views.count(), 18 * 250);
    assert.equal(store.log.views.locate(idOf(kept[17] ?? fail(), 249))?.seq, 18 * 250 - 1);
    assert.equal(store.log.views.locate(idOf(segments[18] ?? fail(), 0)), undefined);
    await store.log.commit(segments.slice(18));
    assert.equal(store.log.views.locate(idOf(segments[19] ?? fail(), 7))?.seq, 19 * 250 + 7);
    assert.equal(await Promise.race([lost.then(() => 'acknowledged'), Promise.resolve('lost')]), 'lost');
  });

  test('keeps the index when a change fails after it has flushed it', async () => {
    const store = await MemoryLogStore.open(nodeTreeHash);
    const origin = new OriginLog('a');
    const segments = many().map((messages) => origin.segment(messages));
    for (const segment of segments.slice(0, 15)) await store.log.commit([segment]);
    const refused = store.log.maintain((batch, indexes) => {
      batch.put('topics', Uint8Array.of(1), Uint8Array.of(1));
      indexes.flush(batch);
      throw new Error('refused');
    });
    await assert.rejects(refused, /refused/);
    for (const segment of segments.slice(15)) await store.log.commit([segment]);
    for (const { log } of [store, await store.crash()]) {
      assert.equal(log.views.locate(idOf(segments[2] ?? fail(), 3))?.seq, 503);
      assert.equal(keyOwner(log.views, 'ann', '2/3')?.entry.seq, 503);
      assert.equal(log.views.locate(idOf(segments[19] ?? fail(), 3))?.seq, 4_753);
    }
    assert.equal(store.disk.get('topics', Uint8Array.of(1)), undefined);
  });

  test('stores nothing of failed commits, and accepts them when they are repeated', async () => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    const [first, ...rest] = many();
    const origin = new OriginLog('a');
    const segment = origin.segment(first ?? []);
    await log.commit([segment]);
    disk.hold();
    const later = rest.map((messages) => origin.segment(messages));
    const commits = later.map((one) => log.commit([one]));
    const outcomes = Promise.allSettled(commits);
    while (!disk.waiting) await Promise.resolve();
    disk.fail(new GrapevineError('UNAVAILABLE', 'The disk is full.'));
    disk.release();
    for (const outcome of await outcomes) {
      assert.ok(outcome.status === 'rejected' && /disk is full/.test(String(outcome.reason)));
    }
    assert.equal(log.views.count(), 250);
    assert.equal(log.views.locate(idOf(later[0] ?? fail(), 0)), undefined);
    assert.equal(log.views.locate(idOf(segment, 3))?.seq, 3);
    for (const one of later) await log.commit([one]);
    assert.equal(log.views.count(), 20 * 250);
    assert.equal(log.views.locate(idOf(later[18] ?? fail(), 1))?.seq, 19 * 250 + 1);
    assert.equal(keyOwner(log.views, 'ann', '19/249')?.entry.seq, 20 * 250 - 1);
  });
});

test('a message is no duplicate of itself if a rejected branch had its idempotency key in the same place', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [rejected, adopted] = [new OriginLog('a'), new OriginLog('a')];
  adopted.segment([{}]);
  await log.commit([rejected.segment([{}]), rejected.segment([{ idempotencyKey: 'k', body: 'first attempt' }])]);
  await log.maintain((batch, indexes) => cutLog(batch, indexes, nodeTreeHash, rejected.id, 1));
  const retry = adopted.segment([{ idempotencyKey: 'k' }]);
  await log.commit([retry]);
  assert.equal(log.views.since(new Map(), new Set(), 9).items.length, 2);
  assert.equal(keyOwner(log.views, 'ann', 'k')?.id, idOf(retry, 0));
});

describe('opening a log store with invalid data', () => {
  const schema = { table: 'meta', key: new TextEncoder().encode('schema') } as const;
  const opening = async (disk: MemoryKeyValue) => {
    try {
      await IndexedLogStore.open(disk, nodeTreeHash, systemClock);
      return 'open';
    } catch (error) {
      return error instanceof GrapevineError ? error.code : error;
    }
  };

  test('fails for another layout', async () => {
    const disk = new MemoryKeyValue();
    await disk.write([{ ...schema, value: Uint8Array.of(0, 3) }]);
    assert.equal(await opening(disk), 'DATA_FORMAT_UNKNOWN');
  });

  test("reports corruption if the layout's version is invalid or missing", async () => {
    const { log, disk } = await MemoryLogStore.open(nodeTreeHash);
    await log.commit([new OriginLog('a').segment([{}])]);
    assert.equal(await opening(disk.copy()), 'open');
    for (const value of [undefined, Uint8Array.of(1)]) {
      const copy = disk.copy();
      await copy.write([{ ...schema, value }]);
      assert.equal(await opening(copy), 'DATA_DAMAGED');
    }
  });
});

function fail(): never {
  throw new Error('The test has a defect.');
}
