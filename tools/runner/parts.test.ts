import assert from 'node:assert/strict';
import { test } from 'node:test';
import { filesOfPart, recordedCpuSeconds } from './parts.ts';
import { allOf, findTestFiles } from './test-files.ts';

test('parts get similar work, also with files that are not recorded', () => {
  const parts = ['1/2', '2/2'].map((part) => filesOfPart(['new', 'c', 'b', 'a'], part, { a: 100, b: 60, c: 30 }));
  assert.deepEqual(parts, [['a'], ['b', 'c', 'new']]);
});

test('each long file is in exactly one part, and each recorded file exists', () => {
  const [files, recorded] = [allOf(findTestFiles('long', () => true)), recordedCpuSeconds()];
  const parts = [1, 2, 3, 4].flatMap((number) => filesOfPart(files, `${number}/4`, recorded));
  assert.deepEqual(parts.sort(), files.sort());
  const all = [...files, ...allOf(findTestFiles('soak', () => true))];
  assert.deepEqual(
    Object.keys(recorded).filter((file) => !all.includes(file)),
    [],
  );
});

test('a part that does not exist is refused', () => {
  for (const part of ['0/4', '5/4', '2', '']) assert.throws(() => filesOfPart(['a'], part, {}), /expected a part/);
});
