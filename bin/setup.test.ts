import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { chmod, cp, mkdir, readFile, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';

/** Makes `file` a program that runs `script`. */
const program = (file: string, script = ''): string =>
  `mkdir -p $(dirname ${file}); printf '#!/bin/sh\\nPATH=/usr/bin:/bin\\n${script}\\n' > ${file}; chmod +x ${file}`;
const runtime = 'node_modules/.bin/node';
/** Installs as npm would, as far as the set-up can see, and notes that it was called. */
const workingNpm = `${program(runtime)}; echo "$@" >> calls; rm -f node_modules/old`;
const brokenNpm = 'echo "npm error code ECONNREFUSED"; exit 1';

/** A project of its own, with `programs` as all that is on PATH besides the shell's basics. */
async function projectWith(directory: string, programs: Readonly<Record<string, string>>) {
  await mkdir(join(directory, 'bin'));
  for (const name of ['setup.js', 'setup', 'grapevine.js']) {
    await cp(join(import.meta.dirname, name), join(directory, 'bin', name), { recursive: true });
  }
  await writeFile(join(directory, 'package.json'), '{"type": "module"}');
  await writeFile(join(directory, 'package-lock.json'), '{"lockfileVersion": 3}');
  const path = join(directory, 'path');
  await mkdir(path);
  for (const [name, script] of Object.entries(programs)) {
    await writeFile(join(path, name), `#!/bin/sh\nPATH=/usr/bin:/bin\n${script}\n`);
    await chmod(join(path, name), 0o755);
  }
  return (script: string, ...args: string[]) => {
    const file = join(directory, 'bin', script);
    const result = spawnSync(process.execPath, [file, ...args], {
      cwd: directory,
      env: { PATH: path },
      encoding: 'utf8',
    });
    return { code: result.status, output: result.stdout + result.stderr };
  };
}

test('installs once, and again only when the lock file has changed', async () => {
  await using directory = await temporaryFolder();
  const run = await projectWith(directory.path, { npm: workingNpm });
  const first = run('setup.js');
  assert.equal(first.code, 0, first.output);
  assert.match(first.output, /^Setting up \(first start only\) … done in \d+ s\.\n$/);
  assert.deepEqual(run('setup.js'), { code: 0, output: '' });
  const calls = async (): Promise<string[]> =>
    (await readFile(join(directory.path, 'calls'), 'utf8')).trim().split('\n');
  assert.match((await calls()).join(), /^ci --ignore-scripts [^,]*$/);
  await writeFile(join(directory.path, 'package-lock.json'), '{"lockfileVersion": 3, "packages": {}}');
  assert.equal(run('setup.js').code, 0);
  assert.equal((await calls()).length, 2);
  await rm(join(directory.path, 'node_modules/.bin/node'));
  assert.equal(run('setup.js').code, 0);
  assert.equal((await calls()).length, 3, 'a runtime that is gone is installed again');
});

test('packaging installs for a changed lock file, but not the packages that npm itself has installed', async () => {
  await using directory = await temporaryFolder();
  const run = await projectWith(directory.path, { npm: workingNpm });
  run('setup.js');
  await writeFile(join(directory.path, 'package-lock.json'), '{"lockfileVersion": 3, "packages": {}}');
  assert.match(run('setup.js', '--package').output, /^Setting up/);
  await rm(join(directory.path, 'node_modules/.grapevine-setup'));
  assert.deepEqual(run('setup.js', '--package'), { code: 0, output: '' });
});

test("a failed installation shows npm's error and a remedy, and the next start retries it", async () => {
  await using directory = await temporaryFolder();
  const run = await projectWith(directory.path, { npm: brokenNpm });
  for (let round = 0; round < 2; round++) {
    const { code, output } = run('setup.js');
    assert.equal(code, 1);
    assert.match(output, /npm ci failed\.\nnpm error code ECONNREFUSED\nCheck the connection to the package registry/);
  }
});

test('links a runtime that npm has installed but not linked', async () => {
  await using directory = await temporaryFolder();
  const unlinked = `node_modules/node-${process.platform}-${process.arch}/bin/node`;
  const run = await projectWith(directory.path, { npm: program(unlinked, '# pinned') });
  assert.equal(run('setup.js').code, 0);
  assert.match(await readFile(join(directory.path, runtime), 'utf8'), /# pinned/);
});

test('names a missing library of the runtime and the command that installs it', async () => {
  await using directory = await temporaryFolder();
  const complaint = 'node: error while loading shared libraries: libatomic.so.1: cannot open shared object file';
  const run = await projectWith(directory.path, {
    npm: program(runtime, `test -e library || { echo "${complaint}" >&2; exit 127; }`),
  });
  for (let round = 0; round < 2; round++) {
    const { code, output } = run('setup.js');
    assert.equal(code, 1);
    assert.ok(output.includes(`the pinned Node runtime does not start.\n${complaint}\n`), output);
    assert.match(output, /\nInstall the library\. On Debian: sudo sh -c '.* apt-get install -y libatomic1'\n$/);
  }
  await writeFile(join(directory.path, 'library'), '');
  assert.equal(run('setup.js').code, 0);
});

test('names a platform without a pinned runtime', async () => {
  await using directory = await temporaryFolder();
  const run = await projectWith(directory.path, { npm: 'mkdir -p node_modules' });
  const { code, output } = run('setup.js');
  assert.equal(code, 1);
  assert.match(output, /there is no pinned Node runtime for \w+-\w+\.\nUse Linux or macOS/);
});

test('builds the console when its sources have changed, but not for changed tests', async () => {
  await using directory = await temporaryFolder();
  const vite = 'mkdir -p dist && echo page > dist/index.html && echo built >> ../../builds';
  const run = await projectWith(directory.path, { npm: program(runtime, `test "$1" = --version || { ${vite}; }`) });
  const sources = join(directory.path, 'bff-web/console/src');
  await mkdir(sources, { recursive: true });
  for (const used of ['shared/src', 'client/src', 'docs/reference'])
    await mkdir(join(directory.path, used), { recursive: true });
  await writeFile(join(directory.path, 'docs/reference/runbooks.md'), 'a runbook');
  const builds = async (): Promise<number> => {
    const { code, output } = run('setup.js');
    assert.equal(code, 0, output);
    return (await readFile(join(directory.path, 'builds'), 'utf8')).trim().split('\n').length;
  };
  assert.equal(await builds(), 1);
  assert.equal(await builds(), 1);
  await writeFile(join(sources, 'page.tsx'), 'a page');
  assert.equal(await builds(), 2);
  await writeFile(join(sources, 'page.test.ts'), 'a test');
  assert.equal(await builds(), 2);
  await writeFile(join(directory.path, 'shared/src/verifier.ts'), 'what it bundles');
  assert.equal(await builds(), 3);
  await rm(join(directory.path, 'bff-web/console/dist'), { recursive: true });
  assert.equal(await builds(), 4);
  await writeFile(join(directory.path, 'docs/reference/runbooks.md'), 'another runbook');
  assert.equal(await builds(), 5);
});

test('without a set-up, the command line says how to run it', async () => {
  await using directory = await temporaryFolder();
  const run = await projectWith(directory.path, {});
  const { code, output } = run('grapevine.js', 'status');
  assert.equal(code, 1);
  assert.match(output, /^grapevine: not set up yet; run: node .*bin\/setup\.js\n$/);
});
