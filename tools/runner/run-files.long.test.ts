import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../test/fixtures/temporary-folder.ts';
import { runTestFiles } from './run-files.ts';
import { root } from './test-files.ts';

/** Runs files with these contents in one worker, and returns the tally and the report on each. */
async function run(contents: readonly string[], timeoutMs = 120_000) {
  await using folder = await temporaryFolder();
  const files = contents.map((_, i) => join(folder.path, `${i}.mjs`));
  for (const [i, file] of files.entries()) {
    await writeFile(file, `import { after, beforeEach, describe, mock, test } from 'node:test';\n${contents[i]}`);
  }
  const reports: string[] = [];
  const tally = await runTestFiles([[files]], timeoutMs, (text) =>
    reports.push(text.replaceAll(`${folder.path}/`, '')),
  );
  return { ...tally, reports };
}

test('files share a process, but not their hooks and mocks', async () => {
  const { passed, failures } = await run([
    `globalThis.calls = []; mock.method(Math, 'abs', () => 0); beforeEach(() => calls.push('each')); after(() => calls.push('after')); test('one', () => {});`,
    `describe('suite', () => test('two', (t) => t.assert.deepEqual(calls, ['each', 'after'])));`,
    `test('three', (t) => t.assert.equal(Math.abs(-1), 1));`,
  ]);
  assert.deepEqual({ passed, failures }, { passed: 3, failures: [] });
});

for (const [how, code] of [
  ['mocks the timers', 't.mock.timers.enable();'],
  ['replaces a timer function', "t.mock.method(globalThis, 'setTimeout');"],
  ['replaces the time of day', "t.mock.method(Date, 'now');"],
  ['imports a fixture that mocks the timers', `await import('${join(root, 'test/fixtures/simulated-time.ts')}');`],
]) {
  test(`a file that ${how} shares its process with no other`, async () => {
    const { passed, failures } = await run([
      `test('before', () => { globalThis.trace = 'shared'; });`,
      `test('own', async (t) => { ${code} t.assert.equal(globalThis.trace, undefined); globalThis.trace = 'own'; });`,
      `test('after', (t) => t.assert.equal(globalThis.trace, 'shared'));`,
    ]);
    assert.deepEqual({ passed, failures }, { passed: 3, failures: [] });
  });
}

for (const [fault, content, expected] of [
  ['a failing test', `test('sum', () => { throw new Error('wrong'); });`, /✖ 0\.mjs:2 sum\n {2}Error: wrong/],
  ['a failing hook', `test('a', () => {}); after(() => { throw new Error('wrong'); });`, /Error: wrong/],
  ['a skipped test', `test('later', { ${'skip'}: true }, () => {});`, /✖ 0\.mjs:2 later\n {2}skipped/],
  ['a file without tests', '', /declares no test/],
  ['an error while it loads', `test('a', () => {}); throw new Error('wrong');`, /✖ 0\.mjs\n {2}Error: wrong/],
  ['an error after its test', `test('a', () => { setTimeout(() => { throw new Error('late'); }, 10); });`, /late/],
  ['an exit', `test('a', () => process.exit(0));`, /its process ended with 0/],
] as const) {
  test(`${fault} fails its file, and the next file runs in a new process`, async () => {
    const next = `test('next', (t) => t.assert.equal(globalThis.trace, undefined));`;
    const [first = '', second = ''] = (await run([`globalThis.trace = 1; ${content}`, next])).reports;
    assert.match(first, /^✖ 0\.mjs /);
    assert.match(first, expected);
    assert.match(second, /^✔ 1\.mjs \(1 tests/);
  });
}

test('a file that leaves something open is ended, and the next file is run', async () => {
  const leak = `test('a', () => { setInterval(() => {}, 1_000); });`;
  const { failures } = await run([leak, leak], 1_000);
  assert.equal(failures.length, 2);
  for (const failure of failures) assert.match(failure, /did not end within 1 s/);
});
