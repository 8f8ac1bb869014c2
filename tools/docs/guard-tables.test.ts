/** The manual's tables of requests say what the routes above them really need. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import { RouteTable } from '@grapevine/shared/routes/route-table.ts';

const page = readFileSync(new URL('../../docs/gateway/routes.md', import.meta.url), 'utf8');
const examples = [...page.matchAll(/```yaml\n([^`]+)```\n\n\| request \| needs .*\n.*\n((?:\|.*\n)+)/g)];

function needsOf(table, url) {
  const { host, pathname } = new URL(url, 'http://www.example');
  const { route, scopes, needsCaller } = table.find({ method: 'GET', url: pathname, headers: { host } });
  if (route.config.respond !== undefined) return `gets ${route.config.respond.status}`;
  return scopes.flat().join(', ') || (needsCaller ? 'a credential' : 'nothing');
}

test('each request in the section on guards needs what the manual says', () => {
  assert.equal(examples.length, 3);
  for (const [, text, rows] of examples) {
    const table = new RouteTable(loadConfig({ text, environment: {} }).gateway, { development: false });
    for (const row of rows.trimEnd().split('\n')) {
      const [, url, needs] = row.replaceAll('`', '').split(/ ?\| /);
      assert.equal(needsOf(table, url), needs, url);
    }
  }
});
