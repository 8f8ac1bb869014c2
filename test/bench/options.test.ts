import assert from 'node:assert/strict';
import { test } from 'node:test';
import { help, readOptions } from './options.ts';

const benchmarks = [
  { name: 'append', title: 'durable append' },
  {
    name: 'tree',
    title: 'one tree',
    settings: { leaves: { text: 'its size', usual: 8, min: 1, max: 99, isWhole: true } },
  },
];
const read = (...args: readonly string[]) => readOptions(args, benchmarks);

test('selects all or the named benchmarks, always in the same order', () => {
  assert.deepEqual(read(), { chosen: benchmarks, writesDocument: false, quick: false, settings: {} });
  assert.deepEqual(read('--docs'), { chosen: benchmarks, writesDocument: true, quick: false, settings: {} });
  assert.deepEqual(read('tree')?.chosen, benchmarks.slice(1));
  assert.equal(read('tree', '--docs')?.writesDocument, true);
  assert.deepEqual(read('tree', 'append')?.chosen, benchmarks);
  assert.deepEqual(read('--quick', '--docs'), { chosen: benchmarks, writesDocument: true, quick: true, settings: {} });
});

test('takes the settings of the chosen benchmarks, within their bounds and not for the document', () => {
  assert.deepEqual(read('tree', '--leaves', '3')?.settings, { leaves: 3 });
  assert.match(help(benchmarks), /^For tree:\n {2}--leaves N {2}its size \(8\)$/m);
  for (const text of ['0', '100', '1.5', 'many', ''])
    assert.throws(() => read('--leaves', text), /expected a whole number from 1 to 99/);
  assert.throws(() => read('append', '--leaves', '3'), /--leaves is for a benchmark that is not named/);
  assert.throws(() => read('--docs', '--leaves', '3'), /only results with the usual settings/);
});

test('help lists all names', () => {
  assert.equal(read('--help'), undefined);
  assert.match(help(benchmarks), /^ {2}append {2}durable append\n {2}tree {4}one tree$/m);
});

test('wrong options are rejected before the first measurement', () => {
  assert.throws(() => read('shrub'), /no benchmark shrub; expected any of: append, tree\./);
  assert.throws(() => read('--rounds'), /--rounds/);
});
