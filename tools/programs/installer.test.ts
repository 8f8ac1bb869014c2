import assert from 'node:assert/strict';
import { existsSync } from 'node:fs';
import { mkdir, readFile, symlink, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '../../test/fixtures/temporary-folder.ts';
import { Installer } from './installer.ts';

const program = (name, source, rest = {}) => ({ name, use: 'a test', purposes: ['long tests'], source, ...rest });
const browser = program('browser', { kind: 'packages', packages: ['browser', 'fonts'] });
const proxy = program('proxy', { kind: 'file', package: 'proxy-server', path: 'usr/sbin/proxy' });
const store = program('store', { kind: 'conda', package: 'store=4' });

/** A checkout on a machine whose PATH has only these shell scripts. Each of them notes its calls. */
async function machineWith(t, scripts, isRoot = true) {
  const directory = await temporaryFolder();
  t.after(() => directory[Symbol.asyncDispose]());
  const checkout = directory.path;
  const [path, calls] = [join(checkout, 'path'), join(checkout, 'calls')];
  for (const name of ['path', 'node_modules/.bin']) await mkdir(join(checkout, name), { recursive: true });
  await writeFile(calls, '');
  for (const name of ['mkdir', 'rm', 'chmod', 'cat']) await symlink(`/bin/${name}`, join(path, name));
  for (const [name, script] of Object.entries(scripts)) {
    const text = `#!/bin/sh\nHOME=${checkout}\necho ${name} "$@" >> ${calls}\n${script}\n`;
    await writeFile(join(path, name), text, { mode: 0o755 });
  }
  const printed = [];
  const installer = new Installer({ checkout, path, isRoot, print: (line) => printed.push(line) });
  return {
    checkout,
    printed,
    install: (...programs) => installer.install(programs),
    calls: async () => (await readFile(calls, 'utf8')).split('\n').slice(0, -1),
  };
}

test('installs nothing that is on PATH, or where the system keeps it', async (t) => {
  const machine = await machineWith(t, { 'apt-get': '', browser: '' });
  await machine.install(browser, { ...proxy, elsewhere: join(machine.checkout, '*/browser') });
  assert.deepEqual([await machine.calls(), machine.printed], [[], []]);
});

test('installs packages, and takes only the program out of one that would start a server', async (t) => {
  const machine = await machineWith(t, {
    'apt-get': '[ "$1" != download ] || : > $2_1.deb',
    'dpkg-deb': 'mkdir -p $3/usr/sbin; echo "from $2" > $3/usr/sbin/proxy',
  });
  await machine.install(browser, proxy);
  await machine.install(proxy);
  assert.deepEqual(await machine.calls(), [
    'apt-get update',
    'apt-get install -y --no-install-recommends browser fonts',
    'apt-get download proxy-server',
    `dpkg-deb -x proxy-server_1.deb ${machine.checkout}/node_modules/.programs/proxy`,
  ]);
  assert.equal(await readFile(join(machine.checkout, 'node_modules/.bin/proxy'), 'utf8'), 'from proxy-server_1.deb\n');
});

test('installs a package of npm into a directory of its own, after what it needs', async (t) => {
  const npm = 'mkdir -p $3/node_modules/.bin; echo "from $5" > $3/node_modules/.bin/maker';
  const machine = await machineWith(t, { 'apt-get': '', npm });
  await machine.install(program('maker', { kind: 'npm', package: 'maker@5', libraries: browser.source }));
  assert.deepEqual((await machine.calls()).slice(0, -1), [
    'apt-get update',
    'apt-get install -y --no-install-recommends browser fonts',
  ]);
  assert.equal(await readFile(join(machine.checkout, 'node_modules/.bin/maker'), 'utf8'), 'from maker@5\n');
});

test('unpacks the companions of a package into its directory', async (t) => {
  const machine = await machineWith(t, {
    'apt-get': '[ "$1" != download ] || { : > $2.deb; : > $3.deb; }',
    'dpkg-deb': 'mkdir -p $3/usr/sbin; echo $2 >> $3/usr/sbin/proxy',
  });
  await machine.install({ ...proxy, source: { ...proxy.source, companions: ['runtime'] } });
  const unpacked = await readFile(join(machine.checkout, 'node_modules/.bin/proxy'), 'utf8');
  assert.equal(unpacked, 'proxy-server.deb\nruntime.deb\n');
});

test('a setting exists only while its package is installed', async (t) => {
  const machine = await machineWith(t, { 'apt-get': '[ "$1" != install ] || cat ~/etc/setting >> ~/calls' });
  const setting = { path: join(machine.checkout, 'etc/setting'), line: 'start = false' };
  await machine.install({ ...browser, source: { ...browser.source, setting } });
  assert.equal((await machine.calls()).at(-1), 'start = false');
  assert.equal(existsSync(setting.path), false);
});

test('waits while another run of apt-get holds the lock', async (t) => {
  const locked = 'if mkdir ~/unlocked; then echo "E: Could not get lock /var/lib/apt/lists/lock." >&2; exit 100; fi';
  const machine = await machineWith(t, { 'apt-get': locked });
  await machine.install(browser);
  assert.deepEqual(await machine.calls(), [
    'apt-get update',
    'apt-get update',
    'apt-get install -y --no-install-recommends browser fonts',
  ]);
});

test('another user than root sees the command, which runs with sudo if there is one', async (t) => {
  const script =
    'apt-get update && DEBIAN_FRONTEND=noninteractive apt-get install -y --no-install-recommends browser fonts';
  const without = await machineWith(t, { 'apt-get': '' }, false);
  await assert.rejects(without.install(browser, proxy), ({ message }) => message.endsWith(`again:\n${script}`));
  assert.deepEqual(await without.calls(), []);

  const machine = await machineWith(t, { 'apt-get': '', sudo: '' }, false);
  await machine.install(browser);
  assert.equal(machine.printed.at(-1), `With sudo: ${script}`);
  assert.deepEqual(await machine.calls(), [`sudo /bin/sh -c ${script}`]);
});

test('names the programs whose package manager is missing, before it installs anything', async (t) => {
  const machine = await machineWith(t, { 'apt-get': '' });
  await assert.rejects(
    machine.install(browser, store),
    /Without micromamba, this cannot install store \(for a test\)\./,
  );
  assert.deepEqual(await machine.calls(), []);
  await assert.rejects((await machineWith(t, {})).install(browser), /Without apt-get, this cannot install browser/);
});

test('installs from conda-forge once, and shows why it fails', async (t) => {
  const create = 'mkdir -p $4/bin; : > $4/bin/store; chmod +x $4/bin/store';
  const machine = await machineWith(t, { micromamba: `[ -e online ] || { echo no connection; exit 1; }; ${create}` });
  await assert.rejects(machine.install(store), /micromamba create .* failed\.\nno connection$/);
  await writeFile(join(machine.checkout, 'online'), '');
  await machine.install(store);
  await machine.install(store);
  const call = `micromamba create -y -p ${machine.checkout}/node_modules/.programs/store -c conda-forge store=4`;
  assert.deepEqual(await machine.calls(), [call, call]);
});
