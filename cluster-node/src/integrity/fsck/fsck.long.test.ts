import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { after, before, describe, test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { open } from 'lmdb';
import { checkoutProgram } from '../../../../bin/package/checkout-programs.ts';
import { nodeHeadVerifier } from '../../network/crypto/ed25519.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { openNodeStore } from '../../node/open-node-store.ts';
import type { KeyValueReader, Table } from '../../store/key-value.ts';
import { everything } from '../../store/keys.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import type { MemoryKeyValue } from '../../store/memory-key-value.fixture.ts';
import { outdatedViews } from '../../store/schema.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { allRecords } from '../../views/state-records.ts';
import { checkArchive } from './check-archive.ts';
import { checkData, type FsckReport, fsck } from './fsck.ts';
import { Problems } from './problems.ts';
import { rebuildDirectory } from './rebuild-directory.ts';

const pageBytes = 4096;
/** The first two pages say where everything else is. They are excluded, because one of them is an older state. */
const firstPage = 2;
const marker = 'the body that will be corrupted';
const main = checkoutProgram('cluster-node/src/fsck-main');

/** Two origins with every kind of record. */
function sampleSegments(): CheckedSegment[] {
  const late = new OriginLog('late', startHlc + 100_000n);
  const early = new OriginLog('early');
  const segments = [
    late.segment([
      { topic: 'a', idempotencyKey: 'x' },
      { topic: 'b', erased: true },
      { topic: 'c', idempotencyKey: 'x' },
      { topic: 'b', key: 'k' },
      { topic: 'b', key: 'ended', body: '' },
    ]),
    early.segment([
      { topic: 'b', body: marker, key: 'k' },
      { topic: 'a', idempotencyKey: 'x' },
    ]),
  ];
  for (let i = 0; i < 3; i++)
    segments.push(late.segment(Array.from({ length: 40 }, (_, k) => ({ topic: `t${k % 3}` }))));
  return segments;
}

/** The same, with enough messages that the indexes flush their newest records to a run. */
function manySegments(): CheckedSegment[] {
  const other = new OriginLog('other');
  const many = Array.from({ length: 17 }, () => other.segment(Array.from({ length: 250 }, () => ({ erased: true }))));
  return [...sampleSegments(), ...many];
}

async function diskWith(segments: readonly CheckedSegment[]): Promise<MemoryKeyValue> {
  const store = await MemoryLogStore.open(nodeTreeHash);
  for (const segment of segments) await store.log.commit([segment]);
  return store.disk;
}

function checkAll(data: KeyValueReader): { problems: string[]; origins: unknown[] } {
  const problems = new Problems();
  const reports = checkData(data, { hash: nodeTreeHash, verifier: nodeHeadVerifier }, problems);
  return { problems: problems.list(), origins: reports.map(({ origin, size, root }) => [origin, size, root]) };
}

/** The problems that fsck reports after one change to a sound store. */
async function problemsAfter(
  sound: MemoryKeyValue,
  table: Table,
  key: Uint8Array,
  value: Uint8Array | undefined,
): Promise<string[]> {
  const data = sound.copy();
  await data.write([{ table, key, value }]);
  return checkAll(data).problems;
}

describe('fsck of any store', () => {
  let sound: MemoryKeyValue;
  let large: MemoryKeyValue;
  before(async () => {
    sound = await diskWith(sampleSegments());
    large = await diskWith(manySegments());
  });

  test('finds no problems in a sound store, and reports its sizes and roots', () => {
    const heads = new Map(manySegments().map(({ segment }) => [segment.origin, segment.head]));
    const expected = [...heads.values()].map(({ origin, size, root }) => [origin, size, root.toHex()]).sort();
    assert.deepEqual(checkAll(large), { problems: [], origins: expected });
  });

  const random = new SeededRandom(11);
  for (const table of ['heads', 'origins', 'segments', 'tiles', 'topics', 'postings', 'runs'] as const) {
    test(`reports any flipped bit and any lost record in ${table}`, async () => {
      const disk = table === 'runs' ? large : sound;
      const pairs = [...disk.range(table, everything)];
      assert.ok(pairs.length > 0);
      for (let i = 0; i < (table === 'runs' ? 3 : 20); i++) {
        const [key, value] = pairs[random.below(pairs.length)] ?? [];
        if (key === undefined || value === undefined) continue;
        const bit = random.below(value.length * 8);
        const flipped = value.slice();
        flipped[bit >>> 3] = (flipped[bit >>> 3] ?? 0) ^ (1 << (bit & 7));
        assert.notDeepEqual(await problemsAfter(disk, table, key, flipped), [], `bit ${bit} of ${key.toHex()}`);
        assert.notDeepEqual(await problemsAfter(disk, table, key, undefined), [], `loss of ${key.toHex()}`);
      }
    });
  }

  test('reports any lost or wrong record in the states of topics, unless they were not built yet', async () => {
    const records = [...sound.range('meta', allRecords)];
    assert.equal(records.length, 4);
    for (const [key, value] of records) {
      assert.notDeepEqual(await problemsAfter(sound, 'meta', key, undefined), []);
      assert.notDeepEqual(await problemsAfter(sound, 'meta', key, value.with(-2, 9)), []);
      assert.notDeepEqual(await problemsAfter(sound, 'meta', key.with(-1, 99), value), []);
    }
    const old = sound.copy();
    await old.write([...records.map(([key]) => ({ table: 'meta' as const, key, value: undefined })), outdatedViews]);
    assert.deepEqual(checkAll(old).problems, []);
  });

  test('checks only the stored blocks in the archive, whatever the heads say', async () => {
    const [[key, head]] = sound.range('heads', everything);
    for (const value of [head.with(5, 4), head.subarray(1)]) {
      const [data, problems] = [sound.copy(), new Problems()];
      await data.write([{ table: 'heads', key, value }]);
      await checkArchive(data, { get: assert.fail, names: async () => [] }, nodeTreeHash, problems);
      assert.equal(problems.list().length, 1);
    }
  });

  test('reports records that should not exist', async () => {
    const [[hiddenKey] = []] = [...sound.range('hidden', everything)];
    const [[postingKey, posting] = []] = [...sound.range('postings', everything)];
    const [[tileKey, tile] = []] = [...sound.range('tiles', { ...everything, reverse: true })];
    assert.ok(hiddenKey && postingKey && posting && tileKey && tile);
    const next = (key: Uint8Array) => key.with(-1, (key.at(-1) ?? 0) + 1);
    assert.notDeepEqual(await problemsAfter(sound, 'hidden', hiddenKey, undefined), []);
    assert.notDeepEqual(await problemsAfter(sound, 'hidden', next(hiddenKey), new Uint8Array(0)), []);
    assert.notDeepEqual(await problemsAfter(sound, 'postings', next(postingKey), posting), []);
    assert.notDeepEqual(
      await problemsAfter(sound, 'tiles', tileKey, new Uint8Array([...tile, ...tile.subarray(0, 32)])),
      [],
    );
    assert.notDeepEqual(await problemsAfter(sound, 'topics', Uint8Array.of(0x7a), new Uint8Array(52)), []);
  });
});

describe('fsck of a data directory', () => {
  const root = mkdtempSync(join(tmpdir(), 'grapevine-fsck-'));
  after(() => rmSync(root, { recursive: true }));
  const directory = join(root, 'sound');
  /**
   * The same database without LMDB's free pages. Their number depends on timing, and corruption of them has no effect.
   */
  const compact = join(root, 'compact');
  before(async () => {
    const store = await openNodeStore(directory);
    for (const segment of sampleSegments()) await store.log.commit([segment]);
    await store.close();
    cpSync(directory, compact, { recursive: true });
    rmSync(join(compact, 'db', 'data.mdb'));
    const environment = open(join(directory, 'db'), { readOnly: true });
    await environment.backup(join(compact, 'db'), true);
    await environment.close();
  });

  /** A copy of a data directory with one byte of the database changed. */
  function corruptedCopy(name: string, offsetIn: (file: Buffer) => number, source = directory): string {
    const copy = join(root, name);
    cpSync(source, copy, { recursive: true });
    const path = join(copy, 'db', 'data.mdb');
    const file = readFileSync(path);
    const offset = offsetIn(file);
    file.writeUInt8(file.readUInt8(offset) ^ 0x10, offset);
    writeFileSync(path, file);
    return copy;
  }

  test('finds no problems in a sound directory, even when run twice, and rejects a directory in use', async () => {
    assert.deepEqual((await fsck(directory)).problems, []);
    const store = await openNodeStore(directory);
    assert.match((await fsck(directory)).problems.join(), /Another process uses the data directory/);
    await store.close();
    assert.deepEqual((await fsck(directory)).problems, []);
  });

  test('names the segment of an entry with a flipped bit', async () => {
    const report = await runMain(corruptedCopy('body', (file) => file.indexOf(marker)));
    assert.equal(report.code, 1);
    assert.match(report.problems.join('\n'), new RegExp(`Segment ${new OriginLog('early').id}/0`));
  });

  test('returns a report or exits, whichever byte of the database is corrupted', async () => {
    const random = new SeededRandom(5);
    const pages = statSync(join(compact, 'db', 'data.mdb')).size / pageBytes;
    let corrupted = 0;
    for (let i = 0; i < 4; i++) {
      const page = firstPage + Math.floor((i * (pages - firstPage)) / 4);
      // The first bytes of a page contain its type and the positions of its records.
      const copy = corruptedCopy(`page ${page}`, () => page * pageBytes + random.below(64), compact);
      const { code, problems } = await runMain(copy);
      assert.ok(code === 0 ? problems.length === 0 : code !== 2);
      if (code !== 0) corrupted += 1;
    }
    assert.ok(corrupted > 0);
  });

  test('reports a directory without data and leaves nothing in it, and reports a missing directory', async () => {
    assert.match((await fsck(join(root, 'nowhere'))).problems.join(), /Data directory/);
    const other = mkdtempSync(join(root, 'other-'));
    assert.match((await fsck(other)).problems.join(), /Expected a database/);
    await assert.rejects(
      rebuildDirectory(other, () => {}),
      /Expected a database/,
    );
    assert.deepEqual(readdirSync(other), []);
  });
});

/** Runs `fsck-main.ts`. Returns its exit code (null after a signal) and the reported problems. */
async function runMain(dataDir: string): Promise<{ code: number | null; problems: readonly string[] }> {
  const child = spawn(process.execPath, [main, dataDir], { stdio: ['ignore', 'pipe', 'ignore'] });
  const [output, [code]] = await Promise.all([text(child.stdout), once(child, 'exit')]);
  if (output === '') return { code, problems: [] };
  const report: FsckReport = JSON.parse(output);
  return { code, problems: report.problems };
}
