/** What the README tells its reader to type works after `npm start`, and prints what the page says. */
import assert from 'node:assert/strict';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { root } from '../../../../tools/runner/test-files.ts';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { freshEnvironment, npmStart } from './npm-start.ts';
import { Shell } from './shell.ts';
import { masked, snippetsOf } from './snippets.ts';

const page = await readFile(join(root, 'README.md'), 'utf8');
const [application, graphql, rest] = [...page.matchAll(/^```js\n(.*?)^```$/gms)].map(([, code]) => code);
const [variables, publish, status, load] = snippetsOf(page);

test('the README after npm start', async (t) => {
  await using resources = new AsyncDisposableStack();
  // Where the reader stands: the project's directory, except that the cluster's data is ours.
  const { path: directory } = resources.use(await temporaryFolder());
  const dataDir = join(directory, 'data');
  await mkdir(dataDir);
  for (const name of ['bin', 'node_modules']) await symlink(join(root, name), join(directory, name));
  const cluster = await npmStart('--base-port', `${await freeBasePort(3)}`, '--data-dir', dataDir);
  resources.defer(() => cluster.stop('SIGTERM'));
  const shell = new Shell(directory, { ...freshEnvironment(), GRAPEVINE_DATA_DIR: dataDir });
  resources.defer(() => shell.end());
  await shell.run(variables.commands);
  await shell.run(publish.commands);

  async function printsItsComments(code, node = 'node') {
    const expected = [...code.matchAll(/^console\.log\(.*\/\/ (.*)$/gm)].map(([, comment]) => comment);
    await writeFile(join(directory, 'app.mjs'), code);
    assert.deepEqual((await shell.run(`${node} app.mjs`)).trimEnd().split('\n'), expected);
  }

  await t.test('a GraphQL query', () => printsItsComments(graphql));

  await t.test('a REST call', () => printsItsComments(rest));

  await t.test('a comparison of the replicas', async () => {
    const isAsShown = async () => {
      assert.equal(masked(await shell.run(status.commands)), masked(status.output));
      return true;
    };
    await until('status is as shown', isAsShown);
  });

  await t.test('a load test and its report', async () => {
    const report = join(directory, 'load-report.html');
    const printed = await shell.run(`(cd '${root}' && ${load.commands.trim()} --out '${directory}')`);
    assert.match(printed, new RegExp(load.output.split('…').map(RegExp.escape).join('.*'), 's'));
    assert.match(await readFile(report, 'utf8'), /no acknowledged message is lost/);
  });

  // Users install the package, which has its own test. Here, the sources take its place, and need the pinned Node.
  await t.test('the application gets a live message and the result of a job', () =>
    printsItsComments(
      application.replace('grapevine/client', '@grapevine/client/connect.ts'),
      'node_modules/.bin/node',
    ),
  );
});
