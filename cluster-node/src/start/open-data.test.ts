import assert from 'node:assert/strict';
import { cpSync, readdirSync, readFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { test } from 'node:test';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { ignoreProgress } from '@grapevine/shared/progress/progress.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { Registry } from '@prometheus-io/client';
import { rebuildDirectory } from '../integrity/fsck/rebuild-directory.ts';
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
  await using directory = await temporaryFolder();
  const [dataDir, left] = [join(directory.path, 'node-1'), join(directory.path, 'left')];
  const databases = () => readdirSync(left, { recursive: true }).filter((path) => basename(path) === 'data.mdb');
  await startAndStop(dataDir);
  await rebuildDirectory(dataDir, () => cpSync(dataDir, left, { recursive: true }));
  assert.equal(databases().length, 2);
  cpSync(join(dataDir, 'db'), join(left, 'db-rebuild'), { recursive: true });
  await startAndStop(left);
  assert.deepEqual(databases(), [join('db', 'data.mdb')]);
});

test('the keys of origins are kept out of git', async () => {
  await using directory = await temporaryFolder();
  await startAndStop(directory.path);
  assert.match(readFileSync(join(directory.path, '.gitignore'), 'utf8'), /^\*$/m);
});
