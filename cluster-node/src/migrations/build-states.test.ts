import assert from 'node:assert/strict';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../network/crypto/node-tree-hash.ts';
import { openNodeStore } from '../node/open-node-store.ts';
import { databaseDirectory } from '../store/data-directory/database-identity.ts';
import { positionChange, readPosition, withNewSalt } from '../store/journal/journal-position.ts';
import type { Change, KeyValueReader } from '../store/key-value.ts';
import { LmdbKeyValue } from '../store/lmdb/lmdb-key-value.ts';
import { outdatedViews } from '../store/schema.ts';
import { MemoryLogStore } from '../views/memory-log-store.fixture.ts';
import { allRecords } from '../views/state-records.ts';
import { buildMissingStates } from './build-states.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-states-'));
after(() => rmSync(root, { recursive: true }));

const statesOf = (data: KeyValueReader): string[] =>
  Array.from(data.range('meta', allRecords), (pair) => pair.map((bytes) => bytes.toHex()).join(' '));

test('builds the states of existing data, with every kind of message', async () => {
  const [a, b] = [new OriginLog('a'), new OriginLog('b')];
  const many = Array.from({ length: 40 }, (_, i) =>
    a.segment(
      Array.from({ length: 250 }, (_, k) => ({
        key: k % 3 === 0 ? undefined : `${(i * k) % 700}`,
        body: k % 5 === 0 ? '' : 'x',
      })),
    ),
  );
  const others = [a, b].map((log) =>
    log.segment([
      { key: 'k', idempotencyKey: 'i' },
      { key: 'l', erased: true },
    ]),
  );
  const store = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of [...many, ...others]) await store.log.commit([segment]);
  const expected = statesOf(store.disk);
  assert.ok(expected.length > 5_000);
  // Some records may be left of an attempt that was interrupted.
  const left: Change[] = [...store.disk.range('meta', allRecords)].map(([key, value], i) => ({
    table: 'meta',
    key,
    value: i % 3 === 0 ? undefined : value.with(0, 1),
  }));
  await store.disk.write([...left, outdatedViews]);
  const disk = store.disk.copy();
  assert.deepEqual(statesOf((await store.crash()).disk), expected);
  // Each start is interrupted after three more transactions.
  for (let starts = 1; ; starts++) {
    let writes = 0;
    const write = async (changes: Iterable<Change>): Promise<void> => {
      if (++writes > 3) throw new Error('interrupted');
      await disk.write(changes);
    };
    const data = { get: disk.get.bind(disk), range: disk.range.bind(disk), write, close: async () => undefined };
    const isBuilt = await buildMissingStates(data).then(
      () => true,
      () => false,
    );
    if (!isBuilt) continue;
    assert.ok(starts > 1);
    break;
  }
  assert.deepEqual(statesOf(disk), expected);
});

test('builds them again after release 0.1.0 has used the data', async () => {
  const directory = join(root, 'returned');
  const log = new OriginLog('a');
  const open = async (...keys: string[]) => {
    const store = await openNodeStore(directory);
    for (const key of keys) await store.log.commit([log.segment([{ key }])]);
    const states = statesOf(store.log.flushed);
    await store.close();
    return states;
  };
  const before = await open('k');
  const expected = await open('l');
  assert.ok(expected.length > before.length);
  const database = LmdbKeyValue.open(databaseDirectory(directory), { readOnly: false });
  const position = readPosition(database) ?? assert.fail();
  // What that release leaves: the states are as they were before the last message, and so is the second record of the
  // position.
  const lost = Array.from(database.range('meta', allRecords), ([key]) => key.slice()).slice(1);
  await database.write([
    ...lost.map((key) => ({ table: 'meta' as const, key, value: undefined })),
    positionChange({ ...withNewSalt(position), applied: position.applied + 1, salt: undefined }),
  ]);
  await database.close();
  assert.deepEqual(await open(), expected);
});
