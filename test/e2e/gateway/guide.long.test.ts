/** docs/gateway/your-services.md and its programs, run as printed, but on free ports. */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { readdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { after, before, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { root } from '../../../tools/runner/test-files.ts';
import { codeBlock, manualText } from '../../fixtures/code-blocks.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { type Cluster, startCluster, stopCluster } from '../cluster.ts';
import { Shell } from '../start/readme/shell.ts';
import { masked, snippetsOf } from '../start/readme/snippets.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
const page = manualText('docs/gateway/your-services.md');
const examples = join(root, 'docs/examples/own-services');
/** Free ports, by the ports of the page. */
const ports = { 3000: await lastingPort(), 4001: await lastingPort(), 4002: await lastingPort() };
let cluster: Cluster;
let directory: string;
let shell: Shell;

/** Copies the examples into a project of their own. Users install the package; here, its sources take its place. */
async function copyExamples(): Promise<void> {
  await writeFile(join(directory, 'package.json'), '{"type": "module"}');
  await symlink(join(root, 'node_modules'), join(directory, 'node_modules'));
  const server = pathToFileURL(join(root, 'bin/package/server.ts')).href;
  for (const name of await readdir(examples)) {
    const text = (await readFile(join(examples, name), 'utf8'))
      .replace('grapevine/server', server)
      // Tests share the machine with other programs.
      .replace('deadlineMs: 2000', 'deadlineMs: 60000')
      .replace(/\b(3000|4001|4002)\b/g, (port) => ports[port]);
    await writeFile(join(directory, name), text);
  }
}

async function startProgram(name: string, port: number): Promise<void> {
  const env = { ...process.env, GATEWAY: cluster.gateway, PORT: String(port) };
  const child = spawn(process.execPath, [name], { cwd: directory, env });
  resources.defer(() => void child.kill());
  let printed = '';
  for (const output of [child.stdout, child.stderr]) output.on('data', (text) => (printed += String(text)));
  await until(`${name} prints something`, () => printed !== '', 120_000);
  assert.match(printed, /listens on port/);
}

before(async () => {
  directory = resources.use(await temporaryFolder()).path;
  await copyExamples();
  const options = { dataDir: join(directory, 'data'), single: true, config: join(directory, 'grapevine.yaml') };
  cluster = resources.adopt(await startCluster(options), stopCluster);
  const programs = [...page.matchAll(/^PORT=(\d+) node (\S+)$/gm)];
  assert.equal(programs.length, 3);
  await Promise.all(programs.map(([, port, name]) => startProgram(name, ports[port])));
  await until('the shop is healthy', async () => (await statusOf('/')) === 200, 60_000);
  const environment = {
    ...process.env,
    PATH: `${join(root, 'node_modules/.bin')}:${process.env['PATH']}`,
    GATEWAY: cluster.gateway,
    GRAPEVINE_DATA_DIR: options.dataDir,
  };
  shell = resources.adopt(new Shell(directory, environment), (one) => one.end());
  await shell.run(`npx() { shift; node ${join(root, 'bin/grapevine.js')} "$@"; }`);
});

async function statusOf(path: string, headers = {}): Promise<number> {
  const response = await fetch(cluster.gateway + path, { headers, redirect: 'manual' });
  await response.arrayBuffer();
  return response.status;
}

test('the pages show the configuration of the example', async () => {
  const config = await readFile(join(examples, 'grapevine.yaml'), 'utf8');
  assert.ok(page.includes(config));
  assert.ok(config.includes(codeBlock('docs/gateway/your-services.md#composing-responses', 'yaml', 'compose:')));
});

test('the commands print what the pages show', { timeout: 240_000 }, async () => {
  const snippets = snippetsOf(page.replaceAll('http://127.0.0.1:8080', cluster.gateway));
  assert.ok(snippets.length >= 5);
  for (const { commands, output } of snippets) {
    const printed = await shell.run(commands);
    if (output !== undefined) assert.equal(masked(printed), masked(output), commands);
  }
});

test('the built-in routes still work, and the public route does not lead to orders', async () => {
  assert.equal(await statusOf('/mobile/v1/topics', { authorization: `Bearer ${cluster.tokens.mobile}` }), 200);
  assert.equal(await statusOf('/console'), 302);
  assert.equal(await statusOf('/ORDERS'), 401);
});

test('the shop does not count as another version of Grapevine', async () => {
  const isChecked = async () => {
    const { upstreams } = await (await fetch(`${cluster.admin}/upstreams`)).json();
    return upstreams.find(({ name }) => name === 'shop').instances[0].release;
  };
  await until('the shop has passed a health check', isChecked, 60_000);
  const printed = await shell.run('npx grapevine status');
  assert.match(printed, /node-1/);
  assert.doesNotMatch(printed, /different versions/);
});

test('a route that is added to the file works without a restart', async () => {
  assert.equal(await statusOf('/sale'), 404);
  const file = join(directory, 'grapevine.yaml');
  const route = '    - {name: sale, path: /sale, redirect: /, scopes: public}\n';
  await writeFile(file, (await readFile(file, 'utf8')).replace('  extraRoutes:\n', `$&${route}`));
  await until('the route redirects', async () => (await statusOf('/sale')) === 302, 60_000);
});
