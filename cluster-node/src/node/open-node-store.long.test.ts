import assert from 'node:assert/strict';
import { type ChildProcess, spawn, spawnSync } from 'node:child_process';
import { once } from 'node:events';
import { existsSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { after, describe, test } from 'node:test';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { fsck } from '../integrity/fsck/fsck.ts';
import { journalNames } from '../store/journal/journal-format.ts';
import { openNodeStore } from './open-node-store.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-node-store-'));
after(() => rmSync(root, { recursive: true }));

/** Commits segments of one origin endlessly and prints the size after each acknowledged commit. */
const committer = `
  const { openNodeStore } = await import(${importable('./open-node-store.ts')});
  const { OriginLog } = await import(${importable('../../../test/fixtures/nodes/origin-log.ts')});
  const { log } = await openNodeStore(process.argv[1]);
  const origin = new OriginLog(process.argv[2]);
  const body = 'x'.repeat(process.argv[3]);
  for (let i = 0; ; i++) {
    const segment = origin.segment(Array.from({ length: 1 + (i * 37) % 200 }, (_, k) => ({ topic: 't' + (k % 5), body })));
    log.commit([segment]).then(() => console.log(segment.segment.head.size));
    if (i % 3 === 2) await log.commit([]);
  }`;

function importable(path: string): string {
  return JSON.stringify(new URL(path, import.meta.url).href);
}

/** `maxFileKiB` is the system's limit for the size of a file. */
function runCommitter(directory: string, origin: string, bodyBytes: number, maxFileKiB?: number): ChildProcess {
  const node = [process.execPath, '--input-type=module', '-e', committer, directory, origin, String(bodyBytes)];
  // `ulimit` counts blocks of 512 bytes.
  const limit = maxFileKiB === undefined ? '' : `ulimit -f ${2 * maxFileKiB}; `;
  return spawn('sh', ['-c', `${limit}exec "$@"`, 'sh', ...node], { stdio: ['ignore', 'pipe', 'pipe'] });
}

describe('a node store', () => {
  test('keeps all acknowledged commits and stays sound after a kill at any moment', async () => {
    const directory = join(root, 'killed');
    for (const [i, wanted] of [300, 5_000, 1_000].entries()) {
      const child = runCommitter(directory, `origin ${i}`, 10);
      let acknowledged = 0;
      assert.ok(child.stdout !== null);
      for await (const line of createInterface(child.stdout)) {
        acknowledged = Number(line);
        if (acknowledged >= wanted) child.kill('SIGKILL');
      }
      assert.ok(acknowledged >= wanted);
      const report = await fsck(directory);
      assert.deepEqual(report.problems, []);
      const id = new OriginLog(`origin ${i}`).id;
      assert.ok((report.origins.find(({ origin }) => origin === id)?.size ?? 0) >= acknowledged);
      const store = await openNodeStore(directory);
      assert.ok((store.views.vector().get(id) ?? 0) >= acknowledged);
      await store.close();
    }
  });

  test('rejects commits when the disk is full, and keeps acknowledged ones', async () => {
    const directory = join(root, 'full');
    // Enough for the journal's files, which have a fixed size, but soon too small for the database.
    const child = runCommitter(directory, 'a', 250, 4200);
    let acknowledged = 0;
    let complaint = '';
    child.stderr?.on('data', (chunk: Buffer) => {
      complaint += chunk.toString();
    });
    assert.ok(child.stdout !== null);
    const exited = once(child, 'exit');
    for await (const line of createInterface(child.stdout)) acknowledged = Number(line);
    const [code] = await exited;
    assert.equal(code, 1, complaint);
    assert.match(complaint, /The store accepts no writes/);
    assert.ok(acknowledged > 100);
    assert.deepEqual((await fsck(directory)).problems, []);
    const store = await openNodeStore(directory);
    assert.ok((store.views.vector().get(new OriginLog('a').id) ?? 0) >= acknowledged);
    await store.close();
  });

  test('names the rebuild after a crash, before it opens the database, and not after a clean stop', async () => {
    const directory = join(root, 'crashed');
    const child = runCommitter(directory, 'a', 10);
    await once(child.stdout, 'data');
    child.kill('SIGKILL');
    await once(child, 'exit');
    const { log: logger, lines } = recordingLog();
    const opening = openNodeStore(directory, undefined, logger);
    assert.ok(JSON.stringify(lines).includes(`grapevine fsck --rebuild ${directory}`));
    await (await opening).close();
    await (await openNodeStore(directory, undefined, logger)).close();
    assert.equal(lines.length, 1);
  });

  test('names the rebuild if the pages of its tables are destroyed', async () => {
    const directory = join(root, 'destroyed');
    await (await openNodeStore(directory)).close();
    const file = join(directory, 'db/data.mdb');
    // The first two pages only point to the other pages.
    writeFileSync(file, readFileSync(file).fill(0, 2 * 4_096));
    const { stdout, stderr, status } = spawnSync(process.execPath, ['--input-type=module', '-e', committer, directory]);
    assert.ok(`${stderr}`.includes(`grapevine fsck --rebuild ${directory}`), `${status} ${stdout} ${stderr}`);
  });

  test('replaces the files of its journal if they are lost while nothing is written', async (t) => {
    const directory = join(root, 'lost-journal');
    t.mock.timers.enable({ apis: ['setInterval'] });
    const store = await openNodeStore(directory);
    const paths = journalNames.map((name) => join(directory, name));
    for (const path of paths) rmSync(path);
    t.mock.timers.tick(10_000);
    await until(() => paths.every((path) => existsSync(path)));
    await store.close();
  });

  test('rejects a second process', async () => {
    const directory = join(root, 'shared');
    const store = await openNodeStore(directory);
    await assert.rejects(openNodeStore(directory), { code: 'DATA_DIR_IN_USE' });
    await store.close();
    await (await openNodeStore(directory)).close();
  });

  test('names a directory that it cannot use', async () => {
    writeFileSync(join(root, 'file'), '');
    await assert.rejects(openNodeStore(join(root, 'file', 'folder')), isUnusable);
    await assert.rejects(openNodeStore(join(root, 'file')), isUnusable);
  });
});

function isUnusable(error: unknown): boolean {
  return error instanceof GrapevineError && error.code === 'DATA_DIR_UNUSABLE' && error.message.includes(root);
}
