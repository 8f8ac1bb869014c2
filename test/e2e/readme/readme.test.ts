/** The README's application code runs as it is printed, and prints what its comments say. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { root } from '../../runner/test-files.ts';
import { startCluster, stopCluster } from '../cluster.ts';

test('the application code of the README gets a live message and the result of a job', async () => {
  const [, code = ''] = /^```js\n(.*?)^```$/ms.exec(await readFile(join(root, 'README.md'), 'utf8')) ?? [];
  const expected = [...code.matchAll(/^console\.log\(.*\/\/ (.*)$/gm)].map(([, comment]) => comment);
  assert.equal(expected.length, 2);

  await using resources = new AsyncDisposableStack();
  const { path: dataDir } = resources.use(await temporaryFolder());
  const cluster = resources.adopt(await startCluster({ dataDir, single: true }), stopCluster);
  // Users install the package, which has its own test. Here, the sources take its place.
  const program = code.replace('grapevine/client', '@grapevine/client/connect.ts');
  const { stdout } = await promisify(execFile)(process.execPath, ['--input-type=module', '--eval', program], {
    cwd: root,
    env: { GATEWAY: cluster.gateway, TOKEN: cluster.tokens.operator },
    timeout: 120_000,
  });
  assert.deepEqual(stdout.trimEnd().split('\n'), expected);
});
