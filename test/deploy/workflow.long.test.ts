import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../tools/runner/test-files.ts';

const workflows = ['.github/workflows/ci.yml', '.github/workflows/nightly.yml'];

/** Returns the calls of npm scripts in these files, without their arguments. */
function scriptsIn(...files) {
  const text = files.map((file) => readFileSync(join(root, file), 'utf8')).join('\n');
  return new Set(text.match(/npm (test|run [\w:]+)/g));
}

test('actionlint accepts the workflows', () => {
  const { status, stdout, error } = spawnSync('actionlint', workflows, { cwd: root, encoding: 'utf8' });
  assert.equal(status, 0, error?.message ?? stdout);
});

test('the workflow for changes runs what .ci/run runs, and the nightly one the soak tests', () => {
  assert.deepEqual(scriptsIn(workflows[0], '.github/actions/machine/action.yml'), scriptsIn('.ci/run'));
  assert.ok(scriptsIn(workflows[1]).has('npm run test:soak'));
});
