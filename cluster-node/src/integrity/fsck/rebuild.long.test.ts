import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import {
  chmodSync,
  chownSync,
  cpSync,
  existsSync,
  mkdtempSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
} from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { fileURLToPath } from 'node:url';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { openNodeStore } from '../../node/open-node-store.ts';
import { Eraser } from '../../retention/eraser.ts';
import { DataCorruption } from '../../store/corruption.ts';
import { databaseDirectory } from '../../store/data-directory/database-identity.ts';
import { positionChanges, readPosition, withNewSalt } from '../../store/journal/journal-position.ts';
import type { Change, KeyValueReader, Table } from '../../store/key-value.ts';
import { everything, seqKey } from '../../store/keys.ts';
import { dataFile, LmdbKeyValue } from '../../store/lmdb/lmdb-key-value.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { listQuarantined } from '../../store/quarantine.ts';
import { erasureRecord } from '../../views/erasure/requested-erasures.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { allRecords } from '../../views/state-records.ts';
import { repairSegment } from '../corruption/repair-segment.ts';
import { checkData, fsck } from './fsck.ts';
import { Problems } from './problems.ts';
import { rebuild } from './rebuild.ts';
import { rebuildDirectory } from './rebuild-directory.ts';

const checks = { hash: nodeTreeHash, verifier: nodeHeadVerifier };

/**
 * Has erased entries, idempotency keys that repeat in either order of arrival, and more messages than the indexes flush
 * at once.
 */
function sampleSegments(): CheckedSegment[] {
  const late = new OriginLog('late', startHlc + 100_000n);
  const early = new OriginLog('early');
  const many = new OriginLog('many', startHlc + 10n);
  return [
    late.segment([
      { topic: 'a', idempotencyKey: 'x', key: 'k' },
      { topic: 'b', erased: true },
      { topic: 'c', idempotencyKey: 'x' },
      { topic: 'c', idempotencyKey: 'y' },
    ]),
    early.segment([
      { topic: 'b', key: 'k' },
      { topic: 'a', idempotencyKey: 'x', key: 'k' },
      { topic: 'a', idempotencyKey: 'y' },
    ]),
    early.segment(Array.from({ length: 40 }, (_, k) => ({ topic: `t${k % 3}` }))),
    late.segment([{ topic: 'd', idempotencyKey: 'y', key: 'k' }]),
    late.segment(['k', 'l', 'k', 'm'].map((key, k) => ({ topic: 'd', key, body: k === 3 ? '' : 'x' }))),
    ...Array.from({ length: 17 }, () =>
      many.segment(Array.from({ length: 250 }, (_, k) => ({ topic: `t${k % 7}`, erased: k % 2 === 0 }))),
    ),
  ];
}

const early = new OriginLog('early').id;
const late = new OriginLog('late').id;

/** Everything that must survive a rebuild. Skips the ordinals of origins, which may change. */
function contents(data: KeyValueReader): Record<string, string[]> {
  const tables = ['segments', 'tiles', 'topics', 'postings', 'hidden', 'quarantine', 'forks', 'retention'] as const;
  const dump = (table: Table, skipped = 0) =>
    Array.from(data.range(table, everything), ([k, v]) => `${k.toHex()} ${v.subarray(skipped).toHex()}`);
  const states = Array.from(data.range('meta', allRecords), ([k, v]) => `${k.toHex()} ${v.toHex()}`);
  return { ...Object.fromEntries(tables.map((table) => [table, dump(table)])), heads: dump('heads', 2), states };
}

function flipped(value: Uint8Array, random: SeededRandom): Uint8Array {
  const bit = random.below(value.length * 8);
  return value.with(bit >>> 3, (value[bit >>> 3] ?? 0) ^ (1 << (bit & 7)));
}

function problemsOf(data: KeyValueReader): string[] {
  const problems = new Problems();
  checkData(data, checks, problems);
  return problems.list();
}

describe('a rebuild of any store', () => {
  let sound: MemoryKeyValue;
  before(async () => {
    const store = await MemoryLogStore.open(nodeTreeHash);
    for (const segment of sampleSegments()) await store.log.commit([segment]);
    sound = store.disk;
    await sound.write([
      { table: 'forks', key: Uint8Array.of(1), value: Uint8Array.of(2) },
      { table: 'retention', key: Uint8Array.of(3), value: Uint8Array.of(4) },
    ]);
    assert.deepEqual(problemsOf(sound), []);
  });

  async function rebuilt(source: MemoryKeyValue): Promise<MemoryKeyValue> {
    const target = new MemoryKeyValue();
    await rebuild(source, target, { checks, nowMs: 7, onProgress: () => undefined });
    return target;
  }

  async function soundBut(changes: Change[]): Promise<MemoryKeyValue> {
    const data = sound.copy();
    await data.write(changes);
    return data;
  }

  for (const table of ['tiles', 'topics', 'postings', 'hidden', 'runs', 'heads', 'origins'] as const) {
    it(`corrects flipped bits, lost records and extra records in ${table}`, async () => {
      const random = new SeededRandom(3);
      const pairs = [...sound.range(table, everything)];
      const changes: Change[] = [];
      for (const [key, value] of pairs) {
        const chosen = random.below(4);
        if (chosen === 0) changes.push({ table, key, value: undefined });
        if (chosen === 1 && value.length > 0) changes.push({ table, key, value: flipped(value, random) });
        if (chosen === 2 && table === 'tiles') changes.push({ table, key, value: Buffer.concat([value, key]) });
        // A tile of a valid length, beyond the end of the log.
        if (chosen === 2 && table === 'tiles') changes.push({ table, key: key.with(-2, 1), value: value.slice(0, 32) });
        if (chosen === 2 && table === 'topics') changes.push({ table, key: Buffer.concat([key, key]), value });
        if (table === 'hidden') changes.push({ table, key: key.with(-1, 0xff), value });
      }
      changes.push({ table, key: pairs[0]?.[0] ?? assert.fail(), value: undefined });
      const corrupted = await soundBut(changes);
      assert.notDeepEqual(problemsOf(corrupted), []);
      const result = await rebuilt(corrupted);
      assert.deepEqual(problemsOf(result), []);
      assert.deepEqual(contents(result), contents(sound));
    });
  }

  it('builds the states of topics again, whatever they contained', async () => {
    const records = [...sound.range('meta', allRecords)];
    const corrupted = await soundBut(
      records.map(([key, value], i) => ({ table: 'meta', key, value: i % 2 === 0 ? undefined : value.with(0, 9) })),
    );
    assert.notDeepEqual(problemsOf(corrupted), []);
    assert.deepEqual(contents(await rebuilt(corrupted)), contents(sound));
  });

  it('keeps the views of a corrupted segment, so that a sound copy repairs everything', async () => {
    for (const [origin, seq] of [
      [early, 0],
      [late, 0],
      [late, 4],
    ] as const) {
      const key = seqKey(origin, seq);
      const good = sound.get('segments', key) ?? assert.fail();
      const corrupted = await soundBut([
        { table: 'segments', key, value: good.with(-1, (good.at(-1) ?? 0) ^ 1) },
        { table: 'topics', key: Buffer.from('a'), value: undefined },
      ]);
      const result = await rebuilt(corrupted);
      assert.deepEqual(
        [...listQuarantined(result)].map(({ firstSeq, foundMs, repairedMs }) => ({ firstSeq, foundMs, repairedMs })),
        [{ firstSeq: seq, foundMs: 7, repairedMs: undefined }],
      );
      assert.deepEqual(
        problemsOf(result).filter(
          (problem) => !/in quarantine|cannot be read|Head of .* that of the last segment/.test(problem),
        ),
        [],
      );
      const again = await rebuilt(result);
      assert.deepEqual(contents(again), contents(result));
      const store = await MemoryLogStore.open(nodeTreeHash, again);
      await store.log.maintain((batch, indexes) =>
        repairSegment(batch, indexes, checks, { origin, firstSeq: seq }, good, 8),
      );
      assert.deepEqual(problemsOf(again), []);
      assert.deepEqual({ ...contents(again), quarantine: [] }, contents(sound));
    }
  });

  it('fails if it cannot determine where a log ends', async () => {
    const corrupted = await soundBut([
      { table: 'segments', key: seqKey(early, 3), value: Uint8Array.of(1) },
      { table: 'heads', key: Buffer.from(early, 'hex'), value: undefined },
    ]);
    await assert.rejects(rebuilt(corrupted), DataCorruption);
  });
});

function databaseIn(dataDir: string): Buffer {
  return readFileSync(dataFile(databaseDirectory(dataDir)));
}

describe('a rebuild of a data directory', () => {
  const root = mkdtempSync(join(tmpdir(), 'grapevine-rebuild-'));
  after(() => rmSync(root, { recursive: true }));
  const directory = join(root, 'damaged');
  /** Contents of the sound store. */
  let expected: ReturnType<typeof contents>;

  before(async () => {
    const store = await openNodeStore(join(root, 'sound'));
    for (const segment of sampleSegments()) await store.log.commit([segment]);
    // As after a crash: the newest data is only in the journal.
    cpSync(join(root, 'sound'), join(root, 'killed'), { recursive: true });
    expected = contents(store.log.flushed);
    await store.close();
    cpSync(join(root, 'sound'), directory, { recursive: true });
    const database = LmdbKeyValue.open(databaseDirectory(directory), { readOnly: false });
    const lost: Change[] = (['tiles', 'topics', 'postings', 'hidden', 'runs'] as const).flatMap((table) =>
      Array.from(database.range(table, everything), ([key]) => ({ table, key: key.slice(), value: undefined })),
    );
    await database.write(lost.filter((_, i) => i % 3 === 0));
    await database.close();
    assert.notDeepEqual((await fsck(directory)).problems, []);
  });

  /** Fails unless the directory is fully restored and a node can use it. */
  async function requireRestored(dataDir: string): Promise<void> {
    assert.deepEqual((await fsck(dataDir)).problems, []);
    assert.ok(!existsSync(join(dataDir, 'db', 'rebuild')));
    const store = await openNodeStore(dataDir);
    assert.deepEqual(contents(store.log.flushed), expected);
    const next = new OriginLog('next').segment([{ topic: 'after' }]);
    await store.log.commit([next]);
    await store.close();
    assert.deepEqual((await fsck(dataDir)).problems, []);
  }

  it('includes the data in the journal', async () => {
    await rebuildDirectory(join(root, 'killed'), () => undefined);
    await requireRestored(join(root, 'killed'));
  });

  it('keeps the owner and mode of the database, even if root runs it', async () => {
    const dataDir = join(root, 'of another user');
    await (await openNodeStore(dataDir)).close();
    const file = dataFile(databaseDirectory(dataDir));
    const access = () => ['uid', 'gid', 'mode'].map((field) => statSync(file)[field]);
    chmodSync(file, 0o640);
    if (process.getuid() === 0) chownSync(file, 4242, 4243);
    const before = access();
    await rebuildDirectory(dataDir, () => undefined);
    assert.deepEqual(access(), before);
  });

  it('works if the directory of the database is a link to another disk', async (t) => {
    const dataDir = join(root, 'linked');
    await (await openNodeStore(dataDir)).close();
    const disk = mkdtempSync(join(existsSync('/dev/shm') ? '/dev/shm' : root, 'grapevine-rebuild-'));
    t.after(() => rmSync(disk, { recursive: true }));
    cpSync(databaseDirectory(dataDir), disk, { recursive: true });
    rmSync(databaseDirectory(dataDir), { recursive: true });
    symlinkSync(disk, databaseDirectory(dataDir));
    await rebuildDirectory(dataDir, () => undefined);
    assert.deepEqual((await fsck(dataDir)).problems, []);
  });

  it('leaves the next start to wipe an erased text from the journal', async () => {
    const dataDir = join(root, 'unwiped');
    const journal = () => readFileSync(join(dataDir, 'journal-0'));
    const writer = new OriginLog('writer');
    const secret = writer.segment([{ body: 'the secret' }]);
    let store = await openNodeStore(dataDir);
    await store.log.commit([secret]);
    await store.log.commit([
      writer.segment([erasureRecord('ops', [{ id: secret.leafHashes.toHex(), topic: 'news' }])]),
    ]);
    await store.close();
    await rebuildDirectory(dataDir, () => undefined);
    assert.ok(journal().includes('the secret'));
    store = await openNodeStore(dataDir);
    const eraser = new Eraser({ ...store, store: store.log, hash: nodeTreeHash, clock: systemClock });
    await eraser.wipe(new AbortController().signal);
    await store.close();
    assert.ok(!journal().includes('the secret'));
  });

  it('can be interrupted at any moment and started again', async () => {
    const copies: string[] = [];
    const copy = join(root, 'copy');
    cpSync(directory, copy, { recursive: true });
    await rebuildDirectory(copy, () => {
      const left = join(root, `left ${copies.length}`);
      cpSync(copy, left, { recursive: true });
      copies.push(left);
    });
    await requireRestored(copy);
    assert.ok(copies.length >= 3);
    for (const left of copies) {
      assert.ok(existsSync(join(left, 'db', 'rebuild', 'data.mdb')));
      // A node can start from it as well as before.
      assert.ok(databaseIn(left).equals(databaseIn(directory)));
      await rebuildDirectory(left, () => undefined);
      await requireRestored(left);
    }
  });

  it('can be killed and started again', async () => {
    const main = fileURLToPath(new URL('../../fsck-main.ts', import.meta.url));
    const copy = join(root, 'killed midway');
    cpSync(directory, copy, { recursive: true });
    const child = spawn(process.execPath, [main, copy, '--rebuild'], { stdio: ['ignore', 'pipe', 'inherit'] });
    const ended = once(child, 'close');
    await once(child.stdout, 'data');
    child.kill('SIGKILL');
    child.stdout.resume();
    await ended;
    await rebuildDirectory(copy, () => undefined);
    await requireRestored(copy);
  });

  it('changes nothing if it fails', async () => {
    const copy = join(root, 'without journal');
    cpSync(directory, copy, { recursive: true });
    const database = LmdbKeyValue.open(databaseDirectory(copy), { readOnly: false });
    const position = readPosition(database) ?? assert.fail();
    await database.write(positionChanges(withNewSalt(position)));
    await database.close();
    rmSync(join(copy, 'journal-0'));
    const before = databaseIn(copy);
    await assert.rejects(
      rebuildDirectory(copy, () => undefined),
      /Expected the journal/,
    );
    assert.ok(!existsSync(join(copy, 'db', 'rebuild')));
    assert.ok(databaseIn(copy).equals(before));
  });
});
