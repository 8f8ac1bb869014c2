import assert from 'node:assert/strict';
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../runner/test-files.ts';

test('every feature of the comparison names an existing test', () => {
  const page = readFileSync(join(root, 'docs/operate/gateway.md'), 'utf8');
  const rows = (page.split('## Comparison with other gateways')[1] ?? '')
    .split('\n')
    .filter((line) => /^\| [^-|]/.test(line));
  assert.ok(rows.length > 25);
  for (const row of rows) {
    const cells = row.split('|').map((cell) => cell.trim());
    const [feature, ours = ''] = [cells[1], cells.at(-2)];
    assert.equal(cells.length, 12, feature);
    const files = [...ours.matchAll(/`([^`]+)`/g)].map(([, file]) => file ?? '');
    assert.ok(files.length > 0, `${feature}: ${ours}`);
    for (const file of files)
      assert.ok(file.endsWith('.test.ts') && existsSync(join(root, file)), `${feature}: ${file}`);
  }
});
