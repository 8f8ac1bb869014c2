import assert from 'node:assert/strict';
import { mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, describe, test } from 'node:test';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import fc from '@grapevine/test/fixtures/fast-check.ts';
import { Batch } from './batch.ts';
import { JournaledKeyValue } from './journal/journaled-key-value.ts';
import type { Change, KeyRange, KeyValueReader, KeyValueStore } from './key-value.ts';
import { everything } from './keys.ts';
import { LmdbKeyValue } from './lmdb/lmdb-key-value.ts';
import { MemoryKeyValue } from './memory-key-value.fixture.ts';
import { ParityDatabase } from './parity/parity-database.ts';

const directory = mkdtempSync(join(tmpdir(), 'grapevine-kv-'));
after(() => rmSync(directory, { recursive: true }));
let directories = 0;

function newFolder(): string {
  const path = join(directory, String(directories++));
  mkdirSync(path);
  return path;
}

const stores: Record<string, () => Promise<KeyValueStore>> = {
  memory: async () => new MemoryKeyValue(),
  LMDB: async () => LmdbKeyValue.open(newFolder(), { readOnly: false }),
  'LMDB with parity': async () => new ParityDatabase(LmdbKeyValue.open(newFolder(), { readOnly: false })),
  'LMDB behind a journal': async () => {
    const path = newFolder();
    return JournaledKeyValue.open(LmdbKeyValue.open(path, { readOnly: false }), path);
  },
};

/** Uses only a few different bytes, so that many keys share prefixes or suffixes, or are prefixes of others. */
const key = fc
  .array(fc.constantFrom(0, 1, 0x7f, 0x80, 0xff), { minLength: 1, maxLength: 4 })
  .map((bytes) => Uint8Array.from(bytes));
const value = fc.option(fc.uint8Array({ maxLength: 6 }), { nil: undefined, freq: 3 });
const changes = fc.array(
  fc.tuple(key, value).map(([at, to]): Change => ({ table: 'topics', key: at, value: to })),
  { maxLength: 12 },
);
const range = fc.record({ from: key, to: key, reverse: fc.boolean() });

for (const [name, open] of Object.entries(stores)) {
  describe(`KeyValueStore: ${name}`, () => {
    test('returns written values in byte order, in both directions', async () => {
      await fc.assert(
        fc.property(fc.array(changes, { maxLength: 5 }), fc.array(range), async (writes, ranges) => {
          const store = await open();
          const model = new Map<string, Uint8Array>();
          for (const write of writes) {
            await store.write(write);
            applyTo(model, write);
          }
          assertEqualTo(store, model, ranges);
          await store.close();
        }),
        { numRuns: name === 'memory' ? 200 : 15 },
      );
    });

    test('separates tables and accepts empty values', async () => {
      const store = await open();
      const at = Uint8Array.of(1);
      await store.write([
        { table: 'topics', key: at, value: new Uint8Array(0) },
        { table: 'hidden', key: at, value: Uint8Array.of(7) },
      ]);
      assert.deepEqual([...(store.get('topics', at) ?? [9])], []);
      assert.deepEqual([...(store.get('hidden', at) ?? [])], [7]);
      assert.equal(store.get('tiles', at), undefined);
      await store.close();
    });

    test('shows a write once it has resolved, and not before', async () => {
      const store = await open();
      const at = Uint8Array.of(1);
      for (let i = 0; i < 50; i++) {
        const written = store.write([{ table: 'topics', key: at, value: Uint8Array.of(i) }]);
        // The store in memory applies a write immediately.
        if (name !== 'memory') assert.notEqual(store.get('topics', at)?.[0], i);
        await written;
        assert.equal(store.get('topics', at)?.[0], i);
      }
      await store.close();
    });

    test('accepts values of a megabyte', async () => {
      const store = await open();
      const large = new Uint8Array(1_100_000).fill(3);
      await store.write([{ table: 'topics', key: Uint8Array.of(1), value: large }]);
      assert.equal(store.get('topics', Uint8Array.of(1))?.length, large.length);
      await store.close();
    });
  });
}

describe('reopening LMDB', () => {
  const change = (i: number): Change => ({ table: 'topics', key: Uint8Array.of(i), value: Uint8Array.of(i) });

  test('keeps the data, and rejects reads with an error meanwhile', async () => {
    const store = LmdbKeyValue.open(newFolder(), { readOnly: false });
    await store.write([change(1)]);
    let isOpening = true;
    const outcomes = new Set<unknown>();
    const reading = (async () => {
      for (; isOpening; await Promise.resolve()) {
        try {
          outcomes.add(store.get('topics', Uint8Array.of(1))?.[0]);
        } catch (error) {
          outcomes.add(error instanceof GrapevineError && error.code);
        }
      }
    })();
    for (let i = 0; i < 20; i++) await store.reopen();
    isOpening = false;
    await reading;
    assert.deepEqual(outcomes, new Set([1, 'UNAVAILABLE']));
    // If lmdb had been read while it was closed, it would end the process in a later turn.
    await new Promise((resolve) => setTimeout(resolve, 1));
    await store.write([change(2)]);
    assert.equal(store.get('topics', Uint8Array.of(2))?.[0], 2);
    await store.close();
    assert.throws(() => store.get('topics', Uint8Array.of(2)), { code: 'UNAVAILABLE' });
    await assert.rejects(store.write([change(3)]), { code: 'UNAVAILABLE' });
  });

  test('fails if its file is missing or was replaced', async () => {
    const directory = newFolder();
    const store = LmdbKeyValue.open(directory, { readOnly: false });
    await store.write([change(1)]);
    renameSync(join(directory, 'data.mdb'), join(directory, 'away'));
    await assert.rejects(store.reopen(), { code: 'DISK_FAILED' });
    await assert.rejects(store.write([change(2)]), { code: 'DISK_FAILED' });
    assert.equal(store.get('topics', Uint8Array.of(1))?.[0], 1, 'the open database can still be read');
    renameSync(join(directory, 'away'), join(directory, 'data.mdb'));
    await store.reopen();
    await store.write([change(2)]);
    await store.close();
  });
});

test('a batch returns the same data as the store after writing it', async () => {
  await fc.assert(
    fc.property(changes, changes, changes, fc.array(range), (stored, inner, outer, ranges) => {
      const base = new MemoryKeyValue();
      void base.write(stored);
      const below = new Batch(base);
      const batch = new Batch(below);
      const model = new Map<string, Uint8Array>();
      applyTo(model, [...stored, ...inner, ...outer]);
      for (const change of inner) below.add(change);
      for (const change of outer) batch.add(change);
      assertEqualTo(batch, model, ranges);

      void base.write([...below.changes(), ...batch.changes()]);
      assertEqualTo(base, model, ranges);
      batch.rebase(base);
      assertEqualTo(batch, model, ranges);
    }),
    { numRuns: 300 },
  );
});

function applyTo(model: Map<string, Uint8Array>, all: readonly Change[]): void {
  for (const change of all) {
    if (change.value === undefined) model.delete(toHex(change.key));
    else model.set(toHex(change.key), change.value);
  }
}

function assertEqualTo(
  reader: KeyValueReader,
  model: ReadonlyMap<string, Uint8Array>,
  ranges: readonly KeyRange[],
): void {
  for (const wanted of [...ranges, everything, { ...everything, reverse: true }]) {
    const keys = [...model.keys()].filter((hex) => hex >= toHex(wanted.from) && hex < toHex(wanted.to)).sort();
    if (wanted.reverse === true) keys.reverse();
    const found = Array.from(reader.range('topics', wanted), ([at, to]) => [toHex(at), toHex(to)]);
    assert.deepEqual(
      found,
      keys.map((hex) => [hex, toHex(model.get(hex) ?? new Uint8Array(0))]),
    );
    for (const hex of keys)
      assert.equal(
        toHex(reader.get('topics', Uint8Array.fromHex(hex)) ?? new Uint8Array(9)),
        toHex(model.get(hex) ?? new Uint8Array(9)),
      );
  }
  assert.equal(reader.get('topics', Uint8Array.of(9, 9, 9, 9, 9)), undefined);
}

test('LMDB returns long ranges completely, and keeps no reader for one that is abandoned', async () => {
  const store = LmdbKeyValue.open(newFolder(), { readOnly: false });
  const keys = Array.from({ length: 1_000 }, (_, i) => Uint8Array.of(i >> 8, i & 0xff));
  await store.write(keys.map((key, i) => ({ table: 'topics', key, value: new Uint8Array(i) })));
  const read = (reverse: boolean) =>
    Array.from(store.range('topics', { ...everything, reverse }), ([key]) => toHex(key));
  assert.deepEqual(read(false), keys.map(toHex));
  assert.deepEqual(read(true), keys.map(toHex).reverse());
  store.range('topics', everything).next();
  // It throws if a reader is open.
  await store.close();
});

test('a value from LMDB keeps no other memory alive', async () => {
  const store = LmdbKeyValue.open(newFolder(), { readOnly: false });
  await store.write([{ table: 'topics', key: Uint8Array.of(1), value: new Uint8Array(100) }]);
  assert.equal(store.get('topics', Uint8Array.of(1))?.buffer.byteLength, 100);
  await store.close();
});
