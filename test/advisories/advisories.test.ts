import assert from 'node:assert/strict';
import { globSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../tools/runner/test-files.ts';
import { openAdvisories } from './advisories.ts';

const advisory = (name, severity, id) => ({ name, severity, title: 'A fault', url: `https://example.org/${id}` });

test('severe advisories are open unless they have an exception, also beside one that has', () => {
  const vulnerabilities = {
    braces: { via: [advisory('braces', 'high', 'GHSA-vfj7-8cjw-p6xm'), advisory('braces', 'high', 'GHSA-1')] },
    micromatch: { via: ['braces'] },
    ws: { via: [advisory('ws', 'moderate', 'GHSA-2'), advisory('ws', 'critical', 'GHSA-3')] },
  };
  assert.deepEqual(openAdvisories(JSON.stringify({ vulnerabilities })), [
    'braces (high): A fault https://example.org/GHSA-1',
    'ws (critical): A fault https://example.org/GHSA-3',
  ]);
});

test('a refused audit does not pass', () => {
  assert.throws(() => openAdvisories('{"message": "405 Method Not Allowed"}'), /no report:\n.*405/);
});

test('the exception for braces holds: the gateway sets no pathFilter', () => {
  const sources = globSync('gateway/src/**/*.ts', { cwd: root });
  const usersOf = (word) => sources.filter((file) => readFileSync(join(root, file), 'utf8').includes(word));
  assert.notDeepEqual(usersOf('createProxyMiddleware'), []);
  assert.deepEqual(usersOf('pathFilter'), []);
});
