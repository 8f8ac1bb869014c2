import assert from 'node:assert/strict';
import { rename, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { WatchedFiles } from './watched-files.ts';

/**
 * Opens a file whose value is its text. "bad" is invalid. `atFirst` runs after the file was read for the first time.
 */
async function opened(t, atFirst = async () => {}, decode = undefined) {
  const directory = await temporaryFolder();
  t.after(() => directory[Symbol.asyncDispose]());
  const path = join(directory.path, 'watched');
  await writeFile(path, 'one');
  const { log, lines } = recordingLog();
  const parse = async ([text], before) => {
    if (text === 'bad') throw new Error('it is bad');
    if (before === undefined) await atFirst(path);
    return text;
  };
  const files = await WatchedFiles.open({ what: 'test file', paths: [path], parse, decode, logger: log, pollMs: 20 });
  t.after(() => files.stop());
  return { path, files, lines };
}

test('a change right after the first reading is noticed, although the file has the same size', async (t) => {
  const { files } = await opened(t, (path) => writeFile(path, 'two'));
  await until('the change', () => files.value === 'two');
});

test('a file that is replaced, removed or created again is noticed', async (t) => {
  const { path, files, lines } = await opened(t);
  await writeFile(`${path}.new`, 'two');
  await rename(`${path}.new`, path);
  await until('the replaced file', () => files.value === 'two');
  await rm(path);
  await until('the reason', () => lines.some((line) => line.includes('ENOENT')));
  assert.equal(files.value, 'two');
  await writeFile(path, 'six');
  await until('the new file', () => files.value === 'six');
});

test('an invalid file is logged once, and the next change is noticed', async (t) => {
  const { path, files, lines } = await opened(t);
  await writeFile(path, 'bad');
  await until('the reason', () => lines.some((line) => line.includes('it is bad')));
  await writeFile(path, 'two');
  await until('the change', () => files.value === 'two');
  assert.equal(lines.filter((line) => line.includes('it is bad')).length, 1);
});

test('a change is read after the system has failed to read it, and the failure is logged once', async (t) => {
  let failures = 3;
  const decode = (bytes) => {
    const text = String(bytes);
    if (text === 'two' && failures-- > 0) throw Object.assign(new Error('EMFILE'), { code: 'EMFILE' });
    return text;
  };
  const { path, files, lines } = await opened(t, undefined, decode);
  await writeFile(`${path}.new`, 'two');
  await rename(`${path}.new`, path);
  await until('the change', () => files.value === 'two' && !files.isRefused);
  assert.equal(lines.filter((line) => line.includes('EMFILE')).length, 1);
});

test('a refused file is checked again although it has not changed, and the refusal is logged once', async (t) => {
  let refusals = 3;
  const decode = (bytes) => {
    if (String(bytes) === 'two' && refusals-- > 0) throw new Error('another file conflicts');
    return String(bytes);
  };
  const { path, files, lines } = await opened(t, undefined, decode);
  await writeFile(`${path}.new`, 'two');
  await rename(`${path}.new`, path);
  await until('the change', () => files.value === 'two' && !files.isRefused);
  assert.equal(lines.filter((line) => line.includes('another file conflicts')).length, 1);
});
