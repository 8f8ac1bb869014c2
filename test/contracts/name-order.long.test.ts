import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import process from 'node:process';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';

/** Gives the program its own network, host name and files of the resolver. */
const isolate = `
  ip link set lo up
  hostname "$1"
  for file in resolv.conf hosts; do mount --bind "$2/$file" /etc/$file; done
  shift 2
  exec "$@"`;
const search = 'search own.test other.test';

/** Returns what the program prints. Its argument is the file that it sees as /etc/resolv.conf. */
async function runIsolated(name, { lines = [], hosts = '', host = 'machine', variables = {} } = {}) {
  await using directory = await temporaryFolder();
  const resolvConf = join(directory.path, 'resolv.conf');
  await writeFile(resolvConf, `${['nameserver 127.0.0.1', ...lines].join('\n')}\n`);
  await writeFile(join(directory.path, 'hosts'), hosts);
  const namespaces = ['--map-root-user', '--mount', '--net', '--uts'];
  const program = [process.execPath, join(import.meta.dirname, name), resolvConf];
  const command = [...namespaces, 'sh', '-ec', isolate, 'sh', host, directory.path, ...program];
  const { stdout } = await promisify(execFile)('unshare', command, { env: { ...process.env, ...variables } });
  return JSON.parse(stdout);
}

for (const [system, settings] of Object.entries({
  'a pod': { lines: [search, 'options ndots:5'] },
  'a search list alone': { lines: [search] },
  'a container': { lines: [search, 'options edns0 ndots:0'] },
  'several lines': { lines: ['domain own.test', 'search other.test', 'options ndots:5', 'options ndots:2 rotate'] },
  'the root in the search list': { lines: ['search . own.test', 'options ndots:5'] },
  'a host name with a domain': { host: 'machine.other.test' },
  'variables of the resolver': { lines: [search], variables: { LOCALDOMAIN: 'other.test', RES_OPTIONS: 'ndots:3' } },
  'no-tld-query': { lines: [search, 'options no-tld-query'] },
  'no-tld-query without a search list': { lines: ['options no_tld_query'] },
  'no-tld-query and ndots:0': { lines: [search, 'options no-tld-query ndots:0'] },
  'indented lines': { lines: ['search own.test', ' search other.test', '\toptions ndots:5'] },
  'lines without a value': { lines: [search, 'search', 'search ', 'domain \t'] },
  'several names after domain': { lines: ['domain own.test other.test'] },
  'a dot before a domain': { lines: ['search .other.test'] },
  'what looks like a comment': { lines: ['search none.test # other.test', 'options rotate # ndots:5', ';search a'] },
  'ndots without a number': { lines: [search, 'options ndots:many'] },
  'an empty LOCALDOMAIN': { lines: [search], host: 'machine.other.test', variables: { LOCALDOMAIN: '' } },
  'a hosts file': { lines: [search], hosts: '127.0.1.1 first API.dev # api\n127.0.1.2 only-here\n' },
})) {
  test(`with ${system}, DNS discovery finds the addresses that the system's resolver finds`, async () => {
    const { bySystem, byRegistry } = await runIsolated('./name-order-main.ts', settings);
    assert.notDeepEqual(bySystem['api.dev'], []);
    assert.deepEqual(byRegistry, bySystem);
  });
}

test('DNS discovery follows the system to another name server', async () => {
  assert.deepEqual(await runIsolated('./new-name-server-main.ts'), ['127.0.1.1', '127.0.1.2']);
});
