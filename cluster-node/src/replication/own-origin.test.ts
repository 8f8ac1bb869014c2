import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, test } from 'node:test';
import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { maxAheadMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { recordingLog } from '../../../test/fixtures/recording-log.ts';
import { rebuildDirectory } from '../integrity/fsck/rebuild-directory.ts';
import { openNodeStore } from '../node/open-node-store.ts';
import { diskDirectory } from '../store/data-directory/disk-directory.ts';
import { openOwnOrigin, retireCopiedOrigin } from './own-origin.ts';

const root = mkdtempSync(join(tmpdir(), 'grapevine-origin-'));
after(() => rmSync(root, { recursive: true }));

const wallMs = 1_700_000_000_000;

/** Returns the head of a log of `origin` that ends at this time. */
function headAt(origin: string, lastMs: number): SignedHead {
  const none = new Uint8Array();
  return { origin, size: 1, root: none, hlc: packHlc(lastMs, 0), publicKey: none, signature: none };
}

function open(dataDir: string, lastMs: number, nowMs = wallMs) {
  const { log, lines } = recordingLog();
  const parts = { directory: diskDirectory(dataDir), random: systemRandom, logger: log };
  const { origin } = openOwnOrigin(parts, [], wallMs).signer;
  const opened = openOwnOrigin(parts, [headAt(origin, lastMs)], nowMs);
  return { isNew: opened.signer.origin !== origin, keepsOrigin: opened.keepsOrigin, lines };
}

test('a log that ends at most an hour ahead is continued, and so is any log if the clock was never set', () => {
  const directory = mkdtempSync(join(root, 'kept-'));
  assert.deepEqual(open(directory, wallMs + maxAheadMs), { isNew: false, keepsOrigin: false, lines: [] });
  assert.deepEqual(open(directory, wallMs, 86_400_000), { isNew: false, keepsOrigin: false, lines: [] });
});

test('a log that ends later is abandoned with a log line, a limited number of times', () => {
  const directory = mkdtempSync(join(root, 'left-'));
  const lastMs = wallMs + 400 * 86_400_000;
  for (let count = 1; count <= 8; count++) {
    const { isNew, keepsOrigin, lines } = open(directory, lastMs);
    assert.deepEqual([isNew, keepsOrigin], [true, count === 8]);
    assert.match(lines.join(), /"lastMessage":"2024-12-18T.*the clock of this machine was ahead at an earlier start/);
  }
  const { isNew, keepsOrigin, lines } = open(directory, lastMs);
  assert.deepEqual([isNew, keepsOrigin], [false, true]);
  assert.match(lines.join(), /messages are dated in the future/);
});

test('a copy of a data directory gets a new origin once, and the original keeps its own, also after a rebuild', async () => {
  const [original, copy] = [join(root, 'original'), join(root, 'copy')];
  const start = (dataDir: string): string => {
    const logger = recordingLog().log;
    retireCopiedOrigin({ directory: diskDirectory(dataDir), random: systemRandom, logger });
    return openOwnOrigin({ directory: diskDirectory(dataDir), random: systemRandom, logger }, [], wallMs).signer.origin;
  };
  await (await openNodeStore(original)).close();
  const origin = start(original);
  cpSync(original, copy, { recursive: true });
  for (const directory of [original, copy]) await rebuildDirectory(directory, () => undefined);
  assert.equal(start(original), origin);
  const next = start(copy);
  assert.notEqual(next, origin);
  assert.equal(start(copy), next);
});
