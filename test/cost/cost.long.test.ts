import assert from 'node:assert/strict';
import { test } from 'node:test';
import { excessesOf, readBudget } from './budget.ts';
import { countPaths } from './count-paths.ts';

test('no main path does a tenth more work than its budget; see test/README.md', async () => {
  const budget = readBudget();
  const runs = [await countPaths()];
  if (excessesOf(runs, budget).length > 0) runs.push(await countPaths());
  assert.deepEqual(excessesOf(runs, budget), []);
  const unwatched = runs[0].filter(({ path }) => !budget.keys().some((name) => name.startsWith(`${path}:`)));
  assert.deepEqual(unwatched, []);
});
