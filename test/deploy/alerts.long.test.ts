import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { delimiter, join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { stringify } from 'yaml';
import { root } from '../../tools/runner/test-files.ts';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { dashboardExpressions } from './expressions.ts';

const deploy = join(root, 'deploy');

function promtool(...args: readonly string[]): void {
  const path = [join(root, 'node_modules/.bin'), process.env['PATH'] ?? ''].join(delimiter);
  const { status, stdout, stderr, error } = spawnSync('promtool', args, {
    cwd: deploy,
    encoding: 'utf8',
    env: { ...process.env, PATH: path },
  });
  assert.equal(status, 0, `${stdout}${stderr}${error ?? ''}`);
}

test('Prometheus accepts the configuration and the rules', () => promtool('check', 'config', 'prometheus.yml'));

test('the rules alert when they should, and only then', () => promtool('test', 'rules', 'alerts.test.yml'));

test("the dashboard's expressions are PromQL", async () => {
  await using directory = await temporaryFolder();
  const rules = dashboardExpressions().map(({ promql }, i) => ({ record: `panel:${i}`, expr: promql }));
  assert.ok(rules.length > 30);
  const file = join(directory.path, 'panels.yml');
  await writeFile(file, stringify({ groups: [{ name: 'panels', rules }] }));
  promtool('check', 'rules', file);
});
