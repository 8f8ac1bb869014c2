import assert from 'node:assert/strict';
import { closeSync, writeSync } from 'node:fs';
import { readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { boundLog, lastPlainLine, openLog } from './log-file.ts';

test('a log over the limit is rotated, and its writer continues in the empty file', async () => {
  await using directory = await temporaryFolder();
  const path = `${directory.path}/node-1.log`;
  const { descriptor } = openLog(path);
  writeSync(descriptor, 'first life\n');
  await boundLog(path, 1_000);
  assert.equal(await readFile(path, 'utf8'), 'first life\n');
  await boundLog(path, 5);
  writeSync(descriptor, 'goes on\n');
  closeSync(descriptor);
  assert.equal(await readFile(path, 'utf8'), 'goes on\n');
  assert.equal(await readFile(`${path}.1`, 'utf8'), 'first life\n');
});

test('returns the last line of this run that is not a log record', async () => {
  await using directory = await temporaryFolder();
  const path = `${directory.path}/node-1.log`;
  await writeFile(path, 'node-1: an older error\n');
  const { descriptor, start } = openLog(path);
  closeSync(descriptor);
  assert.equal(lastPlainLine(path, start), undefined);
  await writeFile(path, `{"msg":"x"}\nnode-1: the disk is full\n{"msg":"${'y'.repeat(9_000)}"}\n`, { flag: 'a' });
  assert.equal(lastPlainLine(path, start), undefined, 'only the end of a long log is read');
  await writeFile(path, 'node-1: the disk is full\n{"msg":"bye"}\n\n', { flag: 'a' });
  assert.equal(lastPlainLine(path, start), 'node-1: the disk is full');
  await writeFile(path, '\nTypeError: no\n    at x\n  code: 1\n}\n\nNode.js v26.10.0\n', { flag: 'a' });
  assert.equal(lastPlainLine(path, start), 'TypeError: no');
  await writeFile(path, 'node-1: out of memory\n');
  assert.equal(lastPlainLine(path, 1_000_000), 'node-1: out of memory', 'a log that was rotated since');
});
