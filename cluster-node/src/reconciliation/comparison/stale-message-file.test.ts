import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readdirSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { diskDirectory } from '../../store/data-directory/disk-directory.ts';
import { DiskReserve } from '../../store/disk/disk-reserve.ts';
import { StaleMessageFile } from './stale-message-file.ts';

test('the file takes at most half of the room for new messages, and routine messages a quarter', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const path = join(directory.path, 'set-aside/erased-elsewhere-1.jsonl');
  const reserve = { fileSpaceBytes: 100_000 };
  const file = new StaleMessageFile(
    { directory: diskDirectory(directory.path), reserve, logger: createLogger({ name: 't', level: 'silent' }) },
    1,
  );
  const [entry] = new OriginLog('a').segment([{ body: 'x'.repeat(9_000) }]).entries;
  const linesWhenFull = async (kind) => {
    for (let i = 0; i < 20; i++) {
      await file.append([{ id: '0'.repeat(64), entry }], kind);
      reserve.fileSpaceBytes = 100_000 - readFileSync(path).length;
    }
    return readFileSync(path, 'utf8').trim().split('\n').length;
  };
  assert.deepEqual([await linesWhenFull('routine'), await linesWhenFull('unexplained')], [2, 5]);
});

test('free pages of the database are no room for the file', async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const logger = createLogger({ name: 't', level: 'silent' });
  const measure = async () => ({ totalBytes: 1e9, freeBytes: 2e6, reusableBytes: 9e8, usedBytes: 9e7 });
  const reserve = new DiskReserve({ measure, written: { writtenBytes: 0, appliedBytes: 0 }, logger }, undefined);
  await reserve.measure();
  const [entry] = new OriginLog('a').segment([{ body: 'x' }]).entries;
  await new StaleMessageFile({ directory: diskDirectory(directory.path), reserve, logger }, 1).append([
    { id: '0'.repeat(64), entry },
  ]);
  assert.deepEqual(readdirSync(directory.path), []);
});
