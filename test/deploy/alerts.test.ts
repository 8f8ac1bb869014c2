import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../tools/runner/test-files.ts';
import { exposedLabels } from './exposition.ts';
import { readAlerts, unknownNames } from './expressions.ts';

test('every alert has a runbook, and names it', () => {
  const runbooks = readFileSync(join(root, 'docs/reference/runbooks.md'), 'utf8');
  const headings = [...runbooks.matchAll(/^## (\w+)$/gm)].map(([, heading]) => heading);
  const alerts = readAlerts();
  assert.deepEqual(headings.toSorted(), alerts.map(({ alert }) => alert).toSorted());
  for (const { alert, annotations } of alerts) {
    assert.equal(
      annotations['runbook_url'],
      `{{ or $externalLabels.runbooks "docs/reference/runbooks.md" }}#${alert.toLowerCase()}`,
    );
  }
});

test('finds metrics and labels that no process exposes', () => {
  const exposed = exposedLabels(['# HELP x y\ngrapevine_forks{instance="a\\"b",service="c"} 1']);
  const unknown = (promql: string, ...labelsInTexts: readonly string[]): string[] =>
    unknownNames({ place: '', promql, labelsInTexts }, exposed);
  assert.deepEqual(unknown('max by (instance) (grapevine_forks{service="c"}) > 0', 'instance'), []);
  assert.deepEqual(unknown('grapevine_fork > 0'), ['grapevine_fork']);
  assert.deepEqual(unknown('sum by (node) (grapevine_forks{origin=~"x"})', 'topic'), [
    'grapevine_forks{origin}',
    'grapevine_forks{node}',
    'grapevine_forks{topic}',
  ]);
});
