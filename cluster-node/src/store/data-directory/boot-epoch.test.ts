import assert from 'node:assert/strict';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { type TestContext, test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { claimBootEpoch, raiseBootEpoch } from './boot-epoch.ts';
import { diskDirectory } from './disk-directory.ts';

function directory(t: TestContext): string {
  const path = mkdtempSync(join(tmpdir(), 'grapevine-epoch-'));
  t.after(() => rmSync(path, { recursive: true }));
  return path;
}

test('the first epoch is the wall clock', (t) => {
  assert.equal(claimBootEpoch(diskDirectory(directory(t)), new ManualClock(1_700_000_000_123)), 1_700_000_000_123);
});

test('later epochs are greater, even if the clock stops or goes back', (t) => {
  const path = directory(t);
  const clock = new ManualClock(1_000);
  assert.equal(claimBootEpoch(diskDirectory(path), clock), 1_000);
  assert.equal(claimBootEpoch(diskDirectory(path), clock), 1_001);
  clock.jumpWall(-900);
  assert.equal(claimBootEpoch(diskDirectory(path), clock), 1_002);
  clock.jumpWall(5_000);
  assert.equal(claimBootEpoch(diskDirectory(path), clock), 5_100);
});

test('a raised epoch is exceeded by the next start, and never lowered', (t) => {
  const path = directory(t);
  const clock = new ManualClock(1_000);
  claimBootEpoch(diskDirectory(path), clock);
  raiseBootEpoch(diskDirectory(path), 7_000);
  raiseBootEpoch(diskDirectory(path), 6_000);
  assert.equal(claimBootEpoch(diskDirectory(path), clock), 7_001);
});

for (const text of ['', 'x\n', '12', '-1\n', `${2 ** 48 - 1}\n`, '99999999999999999999\n']) {
  test(`a file with ${JSON.stringify(text)} is reported and not overwritten`, (t) => {
    const path = directory(t);
    writeFileSync(join(path, 'boot-epoch'), text);
    assert.throws(() => claimBootEpoch(diskDirectory(path), new ManualClock()), { code: 'DATA_DAMAGED' });
    assert.throws(() => claimBootEpoch(diskDirectory(path), new ManualClock()), { code: 'DATA_DAMAGED' });
  });
}
