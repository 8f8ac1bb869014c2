import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, readdirSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { IndexedLogStore } from '../../views/indexed-log-store.ts';
import type { Change, KeyValueReader } from '../key-value.ts';
import { everything } from '../keys.ts';
import { MemoryKeyValue } from '../memory-key-value.fixture.ts';
import { type StoreObserver, silentObserver } from '../store-observer.ts';
import { journalNames } from './journal-format.ts';
import { JournaledKeyValue, readJournaled } from './journaled-key-value.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-journaled-'));
const opened: JournaledKeyValue[] = [];
after(() => {
  // Close the stores that a simulated crash left open. Otherwise they would retry forever after losing their directory.
  void Promise.allSettled(opened.map((store) => store.close()));
  rmSync(root, { recursive: true });
});

async function open(...parts: Parameters<typeof JournaledKeyValue.open>): Promise<JournaledKeyValue> {
  const store = await JournaledKeyValue.open(...parts);
  opened.push(store);
  return store;
}

function newFolder(): string {
  return mkdtempSync(join(root, 'j-'));
}

function put(at: number, ...value: number[]): Change {
  return { table: 'topics', key: Uint8Array.of(at), value: Uint8Array.from(value) };
}

/** Fails if the promise settles within a few turns of the event loop. */
async function assertPending(promise: Promise<void>): Promise<void> {
  const turns = (async () => {
    for (let i = 0; i < 50; i++) await new Promise((resolve) => setImmediate(resolve));
    return 'waiting';
  })();
  assert.equal(await Promise.race([promise, turns]), 'waiting');
}

function contentOf(reader: KeyValueReader): string[] {
  return Array.from(reader.range('topics', everything), ([key, value]) => `${toHex(key)}=${toHex(value)}`);
}

describe('a database behind a journal', () => {
  test('keeps all acknowledged writes after a crash, however far the database was behind', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    let store = await open(database, directory);
    let crashed = database;
    for (let round = 0; round < 6; round++) {
      for (let i = 0; i < 10; i++) {
        // The database stops accepting writes at some point of each round.
        if (i === round) crashed.hold();
        await store.write([put(i, round), put(100 + round, i)]);
        if (i % 3 === round % 3) await store.write([{ table: 'topics', key: Uint8Array.of(i), value: undefined }]);
      }
      const before = contentOf(store);
      assert.deepEqual(contentOf(readJournaled(crashed, directory)), before, 'a read-only view shows the same');
      crashed = crashed.crash();
      store = await open(crashed, directory);
      assert.deepEqual(contentOf(store), before);
      assert.deepEqual(contentOf(crashed), before, 'the database has caught up');
    }
  });

  test('keeps the digest of a topic if it rejects a commit after a start on a full disk', async (t) => {
    const [directory, database, origin] = [newFolder(), new MemoryKeyValue(), new OriginLog('a')];
    const log = await IndexedLogStore.open(await open(database, directory), nodeTreeHash, systemClock);
    database.hold();
    await log.commit([origin.segment([{ topic: 'news' }])]);
    const full = database.crash();
    t.mock.method(full, 'write', () => Promise.reject(new Error('no space left')));
    const restarted = await IndexedLogStore.open(await open(full, directory), nodeTreeHash, systemClock);
    await assert.rejects(restarted.commit([origin.segment([{ topic: 'news' }])]), { code: 'DISK_FULL' });
    assert.deepEqual(restarted.views.topic('news'), log.views.topic('news'));
  });

  for (const bytes of [1, 3_000_000]) {
    test(`transfers ${bytes} bytes that arrive during a transfer, however long that takes`, async (t) => {
      t.mock.timers.enable({ apis: ['setTimeout'] });
      const turnUntil = async (condition: () => boolean): Promise<void> => {
        for (let turns = 0; !condition(); turns++) {
          assert.ok(turns < 100_000, 'the condition is met');
          t.mock.timers.tick(10);
          await new Promise((resolve) => setImmediate(resolve));
        }
      };
      const database = new MemoryKeyValue();
      const store = await open(database, newFolder());
      database.hold();
      await store.write([put(1, 1)]);
      await turnUntil(() => database.waiting);
      await store.write([{ ...put(2), value: new Uint8Array(bytes) }]);
      t.mock.timers.tick(1_000);
      database.release();
      await turnUntil(() => database.get('topics', Uint8Array.of(2)) !== undefined);
    });
  }

  test('transfers writes although more keep arriving', async () => {
    const database = new MemoryKeyValue();
    const store = await open(database, newFolder());
    await until(async () => {
      await store.write([put(1, 1)]);
      return contentOf(database).length === 1;
    });
  });

  test('waits for the database when the journal is full, without losing writes', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const store = await open(database, directory);
    database.hold();
    const large = new Uint8Array(1_000_000);
    let written = 0;
    const writing = (async () => {
      for (let i = 0; i < 12; i++, written++) {
        await store.write([{ table: 'topics', key: Uint8Array.of(i), value: large.fill(i) }]);
      }
    })();
    // Four writes fit into a file. The ninth would overwrite the first, which the database does not have yet.
    while (written < 8) await new Promise((resolve) => setImmediate(resolve));
    await assertPending(writing);
    assert.equal(written, 8);
    assert.equal([...readJournaled(database, directory).range('topics', everything)].length, 8);
    database.release();
    await writing;
    await store.close();
    assert.equal([...database.range('topics', everything)].length, 12);
  });

  test('accepts a write that is larger than the journal, and keeps the order', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const store = await open(database, directory);
    await store.write([put(1, 1), put(2, 1)]);
    const large = Array.from({ length: 6 }, (_, i) => ({ ...put(10 + i), value: new Uint8Array(1_000_000) }));
    await store.write([put(1, 2), ...large]);
    await store.write([put(1, 3)]);
    assert.equal(store.get('topics', Uint8Array.of(1))?.[0], 3);
    const again = await open(database.crash(), directory);
    assert.equal(again.get('topics', Uint8Array.of(1))?.[0], 3);
    assert.equal(again.get('topics', Uint8Array.of(2))?.[0], 1);
    assert.equal([...again.range('topics', everything)].length, 8);
  });

  test('applies overlapping writes in the order of the calls, and fails all that follow a failed one', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const store = await open(database, directory);
    const order: number[] = [];
    const write = async (i: number) => {
      // The second write of three is much smaller, so it would finish first if the order were not kept.
      await store.write([{ ...put(i % 3), value: Buffer.alloc(i % 3 === 1 ? 10 : 100_000, i) }]);
      assert.equal(store.get('topics', Uint8Array.of(i % 3))?.[0], i);
      order.push(i);
    };
    const all = Array.from({ length: 30 }, (_, i) => i);
    await Promise.all(all.map(write));
    assert.deepEqual(order, all);
    database.hold();
    await store.write([put(9, 9)]);
    while (!database.waiting) await new Promise((resolve) => setImmediate(resolve));
    const outcomes = Array.from({ length: 6 }, (_, i) => store.write([put(20 + i, i)]));
    database.fail(new Error('input/output error'));
    const settled = await Promise.allSettled(outcomes);
    const first = settled.findIndex(({ status }) => status === 'rejected');
    assert.ok(settled.every(({ status }, i) => status === (i < first ? 'fulfilled' : 'rejected')));
    const taken = settled.map((_, i) => i).filter((i) => store.get('topics', Uint8Array.of(20 + i)) !== undefined);
    assert.equal(taken.length, first, 'failed writes are not visible');
    await store.close();
  });

  for (const next of ['recovers', 'is closed', 'crashes']) {
    test(`opens on a full disk with all acknowledged writes, and keeps them if it then ${next}`, async () => {
      const directory = newFolder();
      const first = new MemoryKeyValue();
      const crashed = await open(first, directory);
      first.hold();
      await crashed.write([put(1, 1)]);
      const database = first.crash();
      database.hold();
      const { observer, recovered } = watch();
      const opening = open(database, directory, observer);
      database.fail(new Error('no space left on device'));
      let store = await opening;
      assert.deepEqual(contentOf(store), ['01=01']);
      await assert.rejects(store.write([put(2, 2)]), { code: 'DISK_FULL' });
      if (next === 'crashes') store = await open(database.crash(), directory);
      else database.release();
      if (next === 'recovers') await recovered;
      if (next === 'is closed') store = await store.close().then(() => open(database, directory));
      await store.write([put(3, 3)]);
      assert.deepEqual(contentOf(store), ['01=01', '03=03']);
    });
  }

  test('acknowledges nothing that the database may have no space for, so smaller writes can follow', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const { observer, recovered } = watch();
    const store = await open(database, directory, observer);
    const journalFiles = () => journalNames.map((name) => statSync(join(directory, name)).ino);
    const before = journalFiles();
    database.spareBytes = 10_000;
    database.hold();
    await store.write([put(1, 1)]);
    const large = store.write([put(2, ...new Uint8Array(8_000))]);
    await assertPending(large);
    database.release();
    await large;
    assert.equal(contentOf(database).length, 2);

    database.hold();
    const refused = assert.rejects(store.write([put(3, ...new Uint8Array(8_000))]), { code: 'DISK_FULL' });
    await until('the database has the write', () => database.waiting);
    database.fail(new Error('no space left on device'));
    database.release();
    await refused;
    await recovered;
    await store.write([{ table: 'topics', key: Uint8Array.of(2), value: undefined }]);
    assert.deepEqual(contentOf(await open(database.crash(), directory)), ['01=01']);
    assert.deepEqual(journalFiles(), before, 'recovering has needed no space for new files');
  });

  test('frees the space of a journal file that was not completed', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    await (await open(database, directory)).close();
    writeFileSync(join(directory, `${journalNames[0]}.new`), 'a part');
    await open(database, directory);
    assert.deepEqual(readdirSync(directory), journalNames);
  });

  test('rejects writes after the database fails, and recovers once it works again', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const { observer, events, recovered } = watch();
    const store = await open(database, directory, observer);
    await failOnce(database, store);
    assert.deepEqual(contentOf(store), ['01=01', '02=02'], 'acknowledged writes can still be read');
    await assert.rejects(store.write([put(4, 4)]), { code: 'DISK_FULL' });
    assert.equal(codeOf(store), 'DISK_FULL');
    // The disk fails again while the store tries to recover.
    while (!database.waiting) await new Promise((resolve) => setImmediate(resolve));
    database.fail(new Error('input/output error'));
    while (codeOf(store) !== 'DISK_FAILED') await new Promise((resolve) => setImmediate(resolve));
    database.release();
    await recovered;
    assert.deepEqual(events, ['failed: DISK_FULL', 'failed: DISK_FAILED', 'recovered']);
    assert.equal(store.trouble, undefined);
    assert.deepEqual(contentOf(store), ['01=01', '02=02']);
    for (let i = 3; i < 6; i++) await store.write([put(i, i)]);
    const expected = ['01=01', '02=02', '03=03', '04=04', '05=05'];
    assert.deepEqual(contentOf(readJournaled(database, directory)), expected);
    // After a crash, the store continues from the new journal.
    const again = await open(database.crash(), directory);
    assert.deepEqual(contentOf(again), expected);
  });

  test('has all acknowledged writes after a restart if the database did not recover', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const store = await open(database, directory);
    await failOnce(database, store);
    const again = await open(database.crash(), directory);
    assert.deepEqual(contentOf(again).slice(0, 2), ['01=01', '02=02']);
    await store.close();
  });

  test('recovers from a removed journal without losing writes', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const { observer, events, recovered } = watch();
    const store = await open(database, directory, observer);
    for (const name of journalNames) rmSync(join(directory, name));
    // Acknowledged before the store can notice the loss.
    await store.write([put(1, 1)]);
    await recovered;
    assert.deepEqual(events, ['failed: DISK_FAILED', 'recovered']);
    await store.write([put(2, 2)]);
    const again = await open(database.crash(), directory);
    assert.deepEqual(contentOf(again), ['01=01', '02=02']);
  });

  test('does not recover with a database that was replaced by an older one', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const { observer } = watch();
    const store = await open(database, directory, observer);
    await failOnce(database, store);
    const older = { table: 'meta', key: new TextEncoder().encode('journal'), value: undefined } as const;
    database.release();
    await database.write([older]);
    while (codeOf(store) !== 'DATA_DAMAGED') await new Promise((resolve) => setTimeout(resolve, 10));
    await assert.rejects(store.write([put(4, 4)]), { code: 'DATA_DAMAGED' });
    await store.close();
  });

  test('reports corruption if the database is missing but its journal exists', async () => {
    const directory = newFolder();
    const old = await open(new MemoryKeyValue(), directory);
    for (let i = 0; i < 20; i++) await old.write([put(i, i)]);
    await old.close();
    await assert.rejects(open(new MemoryKeyValue(), directory), isCorruption);
    assert.throws(() => readJournaled(new MemoryKeyValue(), directory), isCorruption);
  });

  test('reports corruption if the journal is missing, unless the store was closed and does not need it', async () => {
    const directory = newFolder();
    const database = new MemoryKeyValue();
    const store = await open(database, directory);
    await store.write([put(1, 1)]);
    await assert.rejects(open(database.copy(), newFolder()), isCorruption);
    await store.close();
    const again = await open(database, newFolder());
    assert.deepEqual(contentOf(again), ['01=01']);
    await again.close();
  });

  test('rejects the journal of another store', async () => {
    const [directory, other] = [newFolder(), newFolder()];
    const database = new MemoryKeyValue();
    await open(database, directory);
    const stranger = await open(new MemoryKeyValue(), other);
    await stranger.write([put(1, 1)]);
    for (const name of journalNames) cpSync(join(other, name), join(directory, name));
    await assert.rejects(open(database.crash(), directory), isCorruption);
  });
});

function isCorruption(error: unknown): boolean {
  return error instanceof GrapevineError && error.code === 'DATA_DAMAGED';
}

/** Makes two acknowledged writes, and then fails the transfer of the first write to the database. */
async function failOnce(database: MemoryKeyValue, store: JournaledKeyValue): Promise<void> {
  database.hold();
  await store.write([put(1, 1)]);
  while (!database.waiting) await new Promise((resolve) => setImmediate(resolve));
  await store.write([put(2, 2)]);
  database.fail(new Error('no space left'));
  while (store.trouble === undefined) await new Promise((resolve) => setImmediate(resolve));
}

function watch(): { observer: StoreObserver; events: string[]; recovered: Promise<void> } {
  const events: string[] = [];
  const { promise: recovered, resolve } = Promise.withResolvers<void>();
  const observer = {
    ...silentObserver,
    failed: ({ code }: GrapevineError) => events.push(`failed: ${code}`),
    recovered: () => {
      events.push('recovered');
      resolve();
    },
  };
  return { observer, events, recovered };
}

function codeOf(store: JournaledKeyValue): string | undefined {
  return store.trouble?.code;
}
