import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

const program = join(import.meta.dirname, './name-order-main.ts');
/** Gives the program its own network, host name and files of the resolver. */
const isolate = `
  ip link set lo up
  hostname "$1"
  for file in resolv.conf hosts; do mount --bind "$2/$file" /etc/$file; done
  shift 2
  exec "$@"`;
const search = 'search own.test other.test';

for (const [system, { lines = [], hosts = '', host = 'machine', variables = {} }] of Object.entries({
  'a pod': { lines: [search, 'options ndots:5'] },
  'a search list alone': { lines: [search] },
  'a container': { lines: [search, 'options edns0 ndots:0'] },
  'several lines': { lines: ['domain own.test', 'search other.test', 'options ndots:5', 'options ndots:2 rotate'] },
  'the root in the search list': { lines: ['search . own.test', 'options ndots:5'] },
  'a host name with a domain': { host: 'machine.other.test' },
  'variables of the resolver': { lines: [search], variables: { LOCALDOMAIN: 'other.test', RES_OPTIONS: 'ndots:3' } },
  'a hosts file': { lines: [search], hosts: '127.0.1.1 first API.dev # api\n127.0.1.2 only-here\n' },
})) {
  test(`with ${system}, DNS discovery finds the addresses that the system's resolver finds`, async () => {
    await using folder = await temporaryFolder();
    await writeFile(join(folder.path, 'resolv.conf'), `${['nameserver 127.0.0.1', ...lines].join('\n')}\n`);
    await writeFile(join(folder.path, 'hosts'), hosts);
    const namespaces = ['--map-root-user', '--mount', '--net', '--uts'];
    const command = [...namespaces, 'sh', '-ec', isolate, 'sh', host, folder.path, process.execPath, program];
    const { stdout } = await promisify(execFile)('unshare', command, { env: { ...process.env, ...variables } });
    const { bySystem, byRegistry } = JSON.parse(stdout);
    assert.notDeepEqual(bySystem['api.dev'], []);
    assert.deepEqual(byRegistry, bySystem);
  });
}
