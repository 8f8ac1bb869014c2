import assert from 'node:assert/strict';
import { mkdtempDisposableSync, readFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { test } from 'node:test';
import { createLogger } from '@grapevine/shared/process/logging.ts';
import { OriginLog } from '@grapevine/test/fixtures/origin-log.ts';
import { LeftoverFile } from './leftover-file.ts';

test('the file takes at most half of the room for new messages', async () => {
  using folder = mkdtempDisposableSync(join(tmpdir(), 'grapevine-'));
  const path = join(folder.path, 'erased-elsewhere-1.jsonl');
  const reserve = { roomBytes: 100_000 };
  const file = new LeftoverFile(
    { folder: folder.path, reserve, logger: createLogger({ name: 't', level: 'silent' }) },
    1,
  );
  const [entry] = new OriginLog('a').segment([{ body: 'x'.repeat(9_000) }]).entries;
  for (let i = 0; i < 20; i++) {
    await file.append([{ id: '0'.repeat(64), entry }]);
    reserve.roomBytes = 100_000 - readFileSync(path).length;
  }
  assert.equal(readFileSync(path, 'utf8').trim().split('\n').length, 5);
});
