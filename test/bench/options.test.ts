import assert from 'node:assert/strict';
import { test } from 'node:test';
import { help, readOptions } from './options.ts';

const benchmarks = [
  { name: 'append', title: 'durable append' },
  { name: 'tree', title: 'one tree' },
];
const read = (...args: readonly string[]) => readOptions(args, benchmarks);

test('selects all or the named benchmarks, always in the same order', () => {
  assert.deepEqual(read(), { chosen: benchmarks, writesDocument: false, quick: false });
  assert.deepEqual(read('--docs'), { chosen: benchmarks, writesDocument: true, quick: false });
  assert.deepEqual(read('tree')?.chosen, benchmarks.slice(1));
  assert.equal(read('tree', '--docs')?.writesDocument, true);
  assert.deepEqual(read('tree', 'append')?.chosen, benchmarks);
  assert.deepEqual(read('--quick', '--docs'), { chosen: benchmarks, writesDocument: true, quick: true });
});

test('help lists all names', () => {
  assert.equal(read('--help'), undefined);
  assert.match(help(benchmarks), /^ {2}append {2}durable append\n {2}tree {4}one tree$/m);
});

test('wrong options are rejected before the first measurement', () => {
  assert.throws(() => read('shrub'), /no benchmark shrub; expected any of: append, tree\./);
  assert.throws(() => read('--rounds'), /--rounds/);
});
