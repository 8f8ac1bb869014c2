import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { Registry } from '@prometheus-io/client';
import { rebuildFolder } from '../integrity/fsck/rebuild-folder.ts';
import { machinePorts } from './machine-ports.ts';
import { openData } from './open-data.ts';

async function startAndStop(dataDir: string): Promise<void> {
  await using opened = new AsyncDisposableStack();
  const config = { node: { name: 'node-1', dataDir }, archive: { servers: [] } };
  const logger = createLogger({ name: 'test', level: 'silent' });
  await openData({
    ...machinePorts(config, { logger, metrics: new Registry() }),
    config,
    opened,
    progress: { note: ignoreProgress },
  });
}

test('a start removes the copy that an interrupted rebuild has left, also one of an earlier release', async () => {
  await using folder = await temporaryFolder();
  const [dataDir, left] = [join(folder.path, 'node-1'), join(folder.path, 'left')];
  const databases = () => readdirSync(left, { recursive: true }).filter((path) => basename(path) === 'data.mdb');
  await startAndStop(dataDir);
  await rebuildFolder(dataDir, () => cpSync(dataDir, left, { recursive: true }));
  assert.equal(databases().length, 2);
  cpSync(join(dataDir, 'db'), join(left, 'db-rebuild'), { recursive: true });
  await startAndStop(left);
  assert.deepEqual(databases(), [join('db', 'data.mdb')]);
});

test('the keys of origins are kept out of git', async () => {
  await using folder = await temporaryFolder();
  await startAndStop(folder.path);
  assert.match(readFileSync(join(folder.path, '.gitignore'), 'utf8'), /^\*$/m);
});
