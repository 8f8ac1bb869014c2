import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { identityKeyOf } from '@grapevine/shared/identity/identity-keys.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { edgeKeys } from '@grapevine/test/gateway/support/running-gateway.ts';
import { CellKeys } from './cell-keys.ts';

test("a file that was refused for another cell's passphrase applies once that cell has given it up", async () => {
  await using directory = await temporaryFolder();
  using resources = new DisposableStack();
  const cells = { eu: { edgeKeyFile: `${directory.path}/eu.key` }, us: { edgeKeyFile: `${directory.path}/us.key` } };
  const write = (cell, word) => writeFile(cells[cell].edgeKeyFile, word.repeat(32));
  await Promise.all([write('eu', 'eu'), write('us', 'us')]);
  const { log, lines } = recordingLog();
  const files = new CellKeys({ logger: log, clock: systemClock, rotateAfterMs: 10, pollMs: 20 });
  const keys = await files.acquireAll(cells, { edgeKeys }, undefined, resources);
  const signsWith = (cell, word) =>
    keys.get(cell).signing.toHex() === identityKeyOf(word.repeat(32), 'edge-identity').toHex();

  await write('eu', 'shared');
  await until('the first file applies', () => signsWith('eu', 'shared'));
  await write('us', 'shared');
  await until('the second is refused', () => lines.some((line) => line.includes('has the same passphrase')));
  assert.ok(signsWith('us', 'us'));
  await write('eu', 'corrected');
  await until('the second file applies', () => signsWith('us', 'shared'));
});
