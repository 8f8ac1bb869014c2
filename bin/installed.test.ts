import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { once } from 'node:events';
import { globSync } from 'node:fs';
import { cp, mkdir, readdir, rm, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { dirname, join } from 'node:path';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';

/** Puts a package without `dist/` into the project in `folder`, and returns its `bin/`. */
async function installUnbuilt(directory: string): Promise<string> {
  const bin = join(directory, 'node_modules/grapevine/bin');
  for (const file of [
    '../package.json',
    'grapevine.js',
    'installed.js',
    'runtime/package.json',
    '../shared/src/process/generated-code.js',
    '../shared/src/process/replace-process.js',
    '../shared/src/process/restart-node.js',
  ]) {
    await cp(join(import.meta.dirname, file), join(bin, file));
  }
  await writeFile(join(directory, 'package.json'), '{}');
  return bin;
}

/** Returns the variables with which this Node claims another version. */
function posingAs(version: string) {
  const code = `Object.defineProperty(process.versions,'node',{value:'${version}'})`;
  return { NODE_OPTIONS: `--import=data:text/javascript,${code}` };
}

function runCommand(bin: string, home: string, variables = {}) {
  const env = {
    PATH: `${dirname(process.execPath)}:${process.env.PATH}`,
    HOME: home,
    XDG_CACHE_HOME: home,
    ...variables,
  };
  return promisify(execFile)(process.execPath, [join(bin, 'grapevine.js'), '--version'], { cwd: home, env });
}

test('a package that was packed without its scripts says how to get a complete one', async () => {
  await using directory = await temporaryFolder();
  await assert.rejects(runCommand(await installUnbuilt(directory.path), directory.path), {
    code: 1,
    stderr: /^grapevine: this package was not built.*npm pack --ignore-scripts=false/s,
  });
});

test("the first start asks the project's registry for Node, with its token, from any directory, also with pnpm", async () => {
  await using project = await temporaryFolder();
  await using home = await temporaryFolder();
  const requests: string[] = [];
  await using registry = createServer(({ url, headers }, response) => {
    requests.push(`${url} ${headers.authorization}`);
    response.writeHead(404).end('{}');
  });
  await once(registry.listen(0, '127.0.0.1'), 'listening');
  const address = `//127.0.0.1:${registry.address().port}/`;
  const bin = await installUnbuilt(project.path);
  await writeFile(join(project.path, '.npmrc'), `registry=http:${address}\n${address}:_authToken=secret\n`);
  const devEngines = { packageManager: { name: 'pnpm', onFail: 'download' } };
  await writeFile(join(project.path, 'package.json'), JSON.stringify({ devEngines }));
  const ofUser = `registry=http://127.0.0.1:${await lastingPort()}/\nfetch-retries=0\nupdate-notifier=false\n`;
  await writeFile(join(home.path, '.npmrc'), ofUser);

  await assert.rejects(runCommand(bin, home.path, posingAs('26.6.0')), {
    code: 1,
    stderr: /cannot install the Node version.*\.npmrc.*has Node 26\.6\.0.*Node 26\.7 or newer/s,
  });
  assert.match(requests.join('\n'), /^\/node-\S+ Bearer secret$/m);
  assert.deepEqual(await readdir(join(home.path, 'grapevine')), [], 'a failed installation leaves nothing');
});

/** Installs a Node that only says that it has started. */
const fakeNpm = `#!/bin/sh
[ "$1" = install ] || exec pwd
for last; do :; done
bin="$3/node_modules/\${last%@*}/bin"
mkdir -p "$bin" && printf '#!/bin/sh\\necho started\\n' > "$bin/node" && chmod +x "$bin/node"
`;

/** Returns a function that runs a package under an old Node, in the directory `home` outside its project. */
async function needingNewerNode(project: string, home: string) {
  const bin = await installUnbuilt(project);
  await writeFile(join(project, 'npm'), fakeNpm, { mode: 0o755 });
  return async (variables = {}) => {
    const env = {
      PATH: `${project}:${process.env.PATH}`,
      HOME: home,
      XDG_CACHE_HOME: home,
      ...posingAs('24.0.0'),
      ...variables,
    };
    return (await promisify(execFile)(process.execPath, [join(bin, 'grapevine.js')], { cwd: home, env })).stdout;
  };
}

test('a relative cache directory is below the current one, and an empty variable names none', async () => {
  await using project = await temporaryFolder();
  await using home = await temporaryFolder();
  const run = await needingNewerNode(project.path, home.path);
  for (const GRAPEVINE_CACHE_DIR of ['cache', '']) assert.equal(await run({ GRAPEVINE_CACHE_DIR }), 'started\n');
  assert.deepEqual((await readdir(home.path)).sort(), ['cache', 'grapevine']);
});

test('a Node that was removed from the cache without its directories is installed again', async () => {
  await using project = await temporaryFolder();
  await using home = await temporaryFolder();
  const run = await needingNewerNode(project.path, home.path);
  await run();
  const [node] = globSync('grapevine/*/node_modules/*/bin/node', { cwd: home.path });
  await rm(join(home.path, node));
  assert.equal(await run(), 'started\n');
});

test('a user without a home directory needs a cache directory only to install Node', async () => {
  await using project = await temporaryFolder();
  await using home = await temporaryFolder();
  const preload = join(home.path, 'no-home.cjs');
  await writeFile(preload, "require('node:os').homedir = () => { throw new Error('uv_os_homedir returned ENOENT'); };");
  const homeless = (version) => ({
    NODE_OPTIONS: `--require=${preload} ${posingAs(version).NODE_OPTIONS}`,
    XDG_CACHE_HOME: '',
  });
  const run = await needingNewerNode(project.path, home.path);
  assert.equal(await run({ ...homeless('26.6.0'), GRAPEVINE_CACHE_DIR: 'cache' }), 'started\n');
  await assert.rejects(run(homeless('26.6.0')), {
    code: 1,
    stderr: /^grapevine: .*GRAPEVINE_CACHE_DIR.*Node 26\.7 or newer/s,
  });
  const bin = await installUnbuilt(project.path);
  await mkdir(join(bin, '../dist/cli/src'), { recursive: true });
  await writeFile(join(bin, '../dist/cli/src/main.js'), "console.log('built');");
  assert.equal(await run(homeless(process.versions.node)), 'built\n');
});

test('Bun and Deno do not pass for Node', async () => {
  await using project = await temporaryFolder();
  await using home = await temporaryFolder();
  const run = await needingNewerNode(project.path, home.path);
  for (const name of ['bun', 'deno']) {
    const NODE_OPTIONS = `--import=data:text/javascript,process.versions.${name}=1`;
    assert.equal(await run({ NODE_OPTIONS }), 'started\n');
  }
});

test("the machine's Node is used from 26.7 on", async () => {
  await using project = await temporaryFolder();
  await using home = await temporaryFolder();
  const run = await needingNewerNode(project.path, home.path);
  const built = join(project.path, 'node_modules/grapevine/dist/cli/src');
  await mkdir(built, { recursive: true });
  await writeFile(join(built, 'main.js'), "console.log('built');");
  for (const version of ['25.9.0', '26.0.0', '26.6.9'])
    assert.equal(await run(posingAs(version)), 'started\n', version);
  for (const version of ['26.7.0', '26.10.0', '27.0.0']) assert.equal(await run(posingAs(version)), 'built\n', version);
});
