import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { appendFile, copyFile, cp, readdir, readFile, rm, stat, utimes, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { rootCertificates } from 'node:tls';
import { checkConfig, loadConfig } from '@grapevine/shared/config/load.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { decodeJwt } from 'jose';
import { type Document, parseDocument } from 'yaml';
import { z } from 'zod';
import { operatorFileOf } from '../deployment/cells.ts';
import { runCommand } from './command.fixture.ts';

const reportSchema = z.object({
  hosts: z.array(z.object({ host: z.string(), roles: z.array(z.string()), written: z.array(z.string()) })),
  gateway: z.string().optional(),
});

/** Runs `init` and returns the files that it wrote, by host. */
async function init(out: string, ...flags: readonly string[]): Promise<Readonly<Record<string, readonly string[]>>> {
  const { code, stdout, stderr } = await runCommand(['init', '--out', out, '--json', ...flags]);
  assert.equal(code, 0, stderr);
  const { hosts } = reportSchema.parse(JSON.parse(stdout));
  return Object.fromEntries(hosts.map(({ host, written }) => [host, written]));
}

function configOf(out: string, host: string): Config {
  return loadConfig({ file: `${out}/${host}/grapevine.yaml`, environment: {} });
}

async function editConfig(out: string, host: string, edit: (document: Document) => void): Promise<void> {
  const file = `${out}/${host}/grapevine.yaml`;
  const document = parseDocument(await readFile(file, 'utf8'));
  edit(document);
  await writeFile(file, document.toString());
}

const separate = ['--nodes', 'a.test,b.test,c.test', '--bffs', 'd.test,e.test', '--gateways', 'f.test,10.0.0.7'];

test('writes one private directory per host, with only the keys that its roles need', async () => {
  await using directory = await temporaryFolder();
  const out = `${directory.path}/new/deployment`;
  await init(out, ...separate);
  const common = ['ca.pem', 'grapevine.yaml', 'tls.key', 'tls.pem'];
  const expected = {
    'a.test': ['cluster.key', ...common],
    'd.test': ['cluster.key', 'edge.key', 'processes.json', ...common],
    '10.0.0.7': ['api-keys.json', 'edge.key', 'jwks.json', 'revoked.json', ...common],
  };
  for (const [host, files] of Object.entries(expected)) {
    assert.deepEqual((await readdir(`${out}/${host}`)).sort(), files.sort());
  }
  const all = await readdir(out, { recursive: true, withFileTypes: true });
  for (const entry of all) {
    const path = `${entry.parentPath}/${entry.name}`;
    assert.equal((await stat(path)).mode & 0o777, entry.isDirectory() ? 0o700 : 0o600, path);
  }
});

test('each host has a certificate for its own name or address', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, ...separate);
  const authority = new X509Certificate(await readFile(`${out}/secrets/ca.pem`));
  const certificateOf = async (host: string) => new X509Certificate(await readFile(`${out}/${host}/tls.pem`));
  const [named, numbered] = [await certificateOf('a.test'), await certificateOf('10.0.0.7')];
  assert.equal(named.checkHost('a.test'), 'a.test');
  assert.equal(named.checkHost('b.test'), undefined);
  assert.equal(numbered.checkIP('10.0.0.7'), '10.0.0.7');
  for (const one of [named, numbered]) {
    assert.ok(one.checkIssued(authority) && one.verify(authority.publicKey) && !one.ca);
  }
});

test('two machines have all roles by default', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test,b.test');
  const { node, bffMobile, gateway } = configOf(directory.path, 'b.test');
  assert.deepEqual([gateway.adminHost, gateway.adminLocalOnly], ['0.0.0.0', true]);
  assert.equal(configOf(directory.path, 'b.test').bffWeb.processesFile, 'processes.json');
  assert.deepEqual(node.seeds, ['a.test:7201', 'b.test:7201']);
  assert.deepEqual(bffMobile.seeds, ['https://a.test:7101', 'https://b.test:7101']);
  assert.deepEqual(gateway.upstreams['mobile'], ['https://a.test:8082', 'https://b.test:8082']);
});

test('all nodes have the same voters for work queues, even when nodes are added', async () => {
  await using directory = await temporaryFolder();
  const votersOf = (host: string) => configOf(directory.path, host).node.queues.voters;
  await init(directory.path, '--nodes', 'a.test,b.test,c.test,d.test');
  await init(directory.path, '--nodes', '0.test');
  for (const host of ['a.test', 'd.test', '0.test']) assert.deepEqual(votersOf(host), ['a', 'b', 'c']);
  const warnings = async () => (await runCommand(['init', '--out', directory.path])).stderr;
  assert.equal(await warnings(), '');
  await rm(`${directory.path}/c.test`, { recursive: true });
  assert.match(await warnings(), /^grapevine: warning: no host has the voter c\. .* node\.name to c /);
});

test('a new cluster prunes after a week, and added nodes do as the others do', async () => {
  await using directory = await temporaryFolder();
  const pruningOf = (host: string) => configOf(directory.path, host).node.pruneAfterSeconds;
  await init(directory.path, '--nodes', 'a.test');
  assert.equal(pruningOf('a.test'), 604_800);
  const file = `${directory.path}/a.test/grapevine.yaml`;
  await writeFile(file, (await readFile(file, 'utf8')).replace(/ *pruneAfterSeconds.*\n/, ''));
  await init(directory.path, '--nodes', 'b.test');
  assert.deepEqual(['a.test', 'b.test'].map(pruningOf), [undefined, undefined]);
});

test('a further node gets the same keys, and only the lists of processes change', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, ...separate);
  await appendFile(`${out}/a.test/grapevine.yaml`, 'log: {level: warn} # quiet\n');
  const written = await init(out, '--nodes', 'a.other');
  const { 'a.other': added, ...others } = written;
  assert.deepEqual(added, ['tls.pem', 'tls.key', 'cluster.key', 'ca.pem', 'grapevine.yaml']);
  assert.deepEqual(Object.values(others).flat(), ['processes.json', 'processes.json']);
  assert.equal(
    await readFile(`${out}/a.other/cluster.key`, 'utf8'),
    await readFile(`${out}/a.test/cluster.key`, 'utf8'),
  );
  assert.equal(configOf(out, 'a.other').node.name, 'a-other', 'a.test has the name a');
});

test('further BFFs, and nodes that replace others, reach the configurations of the other hosts', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, ...separate);
  await appendFile(`${out}/f.test/grapevine.yaml`, 'log: {level: warn} # quiet\n');
  await rm(`${out}/c.test`, { recursive: true });
  const written = await init(out, '--nodes', 'n.test', '--bffs', 'n.test');
  assert.deepEqual(written['a.test'], ['grapevine.yaml']);
  assert.deepEqual(configOf(out, 'a.test').node.seeds, ['a.test:7201', 'b.test:7201', 'n.test:7201']);
  const { gateway, log } = configOf(out, 'f.test');
  assert.deepEqual(gateway.upstreams['web'], ['https://d.test:8081', 'https://e.test:8081', 'https://n.test:8081']);
  assert.equal(log.level, 'warn');
  assert.match(await readFile(`${out}/f.test/grapevine.yaml`, 'utf8'), /# quiet/);
});

test('a gateway also gets further BFFs if their upstream has options', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test');
  const web = { instances: ['https://a.test:8081'], sticky: 'principal' };
  await editConfig(directory.path, 'a.test', (document) => document.setIn(['gateway', 'upstreams', 'web'], web));
  await init(directory.path, '--bffs', 'b.test');
  const instances = [...web.instances, 'https://b.test:8081'];
  assert.deepEqual(configOf(directory.path, 'a.test').gateway.upstreams['web'], { ...web, instances });
});

test('no two nodes get the same name', async () => {
  await using directory = await temporaryFolder();
  const long = 'x'.repeat(63);
  const hosts = ['db.test', 'db', 'a_1', 'a-1', `${long}.a`, `${long}.b`, `${long}.c`];
  await init(directory.path, '--nodes', hosts.join(), '--bffs', 'db');
  assert.equal(new Set(hosts.map((host) => configOf(directory.path, host).node.name)).size, hosts.length);
});

test('the URLs of services whose TLS was turned off begin with http', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test');
  await editConfig(directory.path, 'a.test', (document) => {
    for (const section of ['gateway', 'node']) document.deleteIn([section, 'tls']);
    for (const section of ['bffWeb', 'bffMobile', 'bffService']) document.deleteIn([section, 'nodeTls']);
  });
  await init(directory.path);
  assert.match(await readFile(`${directory.path}/operator.env`, 'utf8'), /GRAPEVINE_URL='http:\/\/a\.test:8443'/);
  assert.deepEqual(configOf(directory.path, 'a.test').bffWeb.seeds, ['http://a.test:7101']);
});

test('a list that is updated keeps its anchor and its comment', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test');
  await editConfig(directory.path, 'a.test', (document) => {
    const seeds = Object.assign(document.getIn(['bffWeb', 'seeds']), { commentBefore: ' all nodes' });
    document.setIn(['bffMobile', 'seeds'], document.createAlias(seeds, 'nodes'));
  });
  await init(directory.path, '--nodes', 'b.test');
  assert.deepEqual(configOf(directory.path, 'a.test').bffMobile.seeds, ['https://a.test:7101', 'https://b.test:7101']);
  assert.match(await readFile(`${directory.path}/a.test/grapevine.yaml`, 'utf8'), /# all nodes/);
});

test('new API keys reach the gateways', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, ...separate);
  assert.equal((await runCommand(['api-key', '--data-dir', directory.path])).code, 0);
  const written = await init(directory.path);
  assert.deepEqual(written['f.test'], ['api-keys.json']);
  assert.deepEqual(written['a.test'], []);
});

test('an edited copy of a secret is never overwritten, also in a directory of an earlier release', async () => {
  for (const isFromEarlierRelease of [false, true]) {
    await using directory = await temporaryFolder();
    const out = directory.path;
    await init(out, '--nodes', 'a.test,b.test');
    if (isFromEarlierRelease) await rm(`${out}/secrets/last-run.json`);
    const [copy, original] = [`${out}/b.test/jwks.json`, `${out}/secrets/jwks.json`];
    const edited = JSON.stringify({ keys: [...JSON.parse(await readFile(copy, 'utf8')).keys, { kty: 'OKP' }] });
    await writeFile(copy, edited);
    // With a record, times do not matter.
    await utimes(isFromEarlierRelease ? original : copy, 1, 1);
    const { code, stderr } = await runCommand(['init', '--out', out]);
    assert.deepEqual([code, await readFile(copy, 'utf8')], [1, edited]);
    assert.ok(stderr.includes(`${copy} was edited, but it is a copy of ${original}`), stderr);
    await copyFile(copy, original);
    assert.deepEqual(await init(out), { 'a.test': ['jwks.json'], 'b.test': [] });
  }
});

test("the operator's certificate, addresses and variables stay", async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, '--nodes', 'a.test,b.test');
  const addOwn = () =>
    editConfig(out, 'a.test', (document) => document.addIn(['gateway', 'upstreams', 'web'], 'https://own.test:8081'));
  await addOwn();
  await appendFile(`${out}/operator.env`, 'export GRAPEVINE_URL=https://balancer.test\n');
  await rm(`${out}/b.test`, { recursive: true });
  await init(out);
  assert.deepEqual(configOf(out, 'a.test').gateway.upstreams.web, ['https://a.test:8081', 'https://own.test:8081']);
  assert.match(await readFile(`${out}/operator.env`, 'utf8'), /^#.*\n(export .*\n){4}.*balancer\.test\n$/);

  await rm(`${out}/secrets/last-run.json`);
  assert.match((await runCommand(['init', '--out', out])).stderr, /removed from a\.test.*https:\/\/own\.test:8081/);

  await writeFile(`${out}/a.test/tls.pem`, rootCertificates[0]);
  assert.match((await runCommand(['init', '--out', out])).stderr, /tls\.pem is from another authority/);
  assert.equal(await readFile(`${out}/a.test/tls.pem`, 'utf8'), rootCertificates[0]);
});

test('all written configurations are valid, also with IPv6 addresses', async () => {
  await using directory = await temporaryFolder();
  const written = await init(directory.path, '--nodes', '[FD00::1],fd00::2');
  assert.deepEqual(Object.keys(written), ['fd00::1', 'fd00::2']);
  for (const host of Object.keys(written)) {
    const { problems } = checkConfig({ file: `${directory.path}/${host}/grapevine.yaml`, environment: {} });
    assert.deepEqual(problems, []);
    assert.doesNotMatch(await readFile(`${directory.path}/${host}/grapevine.yaml`, 'utf8'), /[&*]\w/, 'no anchors');
  }
  assert.deepEqual(configOf(directory.path, 'fd00::1').node.seeds, ['[fd00::1]:7201', '[fd00::2]:7201']);
});

test('explains wrong hosts and incomplete deployments', async () => {
  await using directory = await temporaryFolder();
  const out = `${directory.path}/deployment`;
  const wrong: readonly (readonly [readonly string[], RegExp])[] = [
    [['--nodes', 'a.test:7101'], /without ports, found "a\.test:7101"/],
    [['--nodes', 'a.test,..'], /found "\.\."/],
    [['--nodes', 'secrets'], /found "secrets"/],
    [['--nodes', 'a.test,'], /found ""/],
    [[], /at least one node; add --nodes HOST/],
    [['--nodes', 'a.test', '--bffs', '', '--gateways', 'g.test'], /found ""/],
  ];
  for (const [flags, message] of wrong) {
    const { code, stderr } = await runCommand(['init', '--out', out, ...flags]);
    assert.notEqual(code, 0);
    assert.match(stderr, message);
    assert.equal(stderr.trimEnd().split('\n').length, 1, stderr);
  }
  await assert.rejects(stat(out), { code: 'ENOENT' });
  const { code, stderr } = await runCommand(['init', '--out', '/dev/null/x', '--nodes', 'a.test']);
  assert.equal(code, 1);
  assert.match(stderr, /^grapevine: cannot write the deployment: ENOTDIR[^\n]*\n$/);
});

test('lost secrets, a copied host and a foreign key of the authority change nothing at the hosts', async () => {
  for (const [spoil, expected] of [
    [(out) => rm(`${out}/secrets`, { recursive: true }), /secrets is missing/],
    [(out) => cp(`${out}/a.test`, `${out}/b.test`, { recursive: true }), /a.test and b.test have the same node.name/],
    [(out) => copyFile(`${out}/a.test/tls.key`, `${out}/secrets/ca.key`), /ca.key.*does not belong/],
  ]) {
    await using directory = await temporaryFolder();
    const out = directory.path;
    await init(out, '--nodes', 'a.test');
    const names = await readdir(`${out}/a.test`);
    const read = () => Promise.all(names.map((name) => readFile(`${out}/a.test/${name}`, 'utf8')));
    const before = await read();
    await spoil(out);
    const { code, stderr } = await runCommand(['init', '--out', out]);
    assert.match(stderr, expected);
    assert.deepEqual([code, await read()], [1, before]);
  }
});

test('the deployment ignores itself in git', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test');
  assert.match(await readFile(`${directory.path}/.gitignore`, 'utf8'), /^\*$/m);
});

test('invalid lists of keys do not reach the gateways', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test');
  for (const name of ['api-keys.json', 'revoked.json', 'jwks.json']) {
    const valid = await readFile(`${directory.path}/secrets/${name}`, 'utf8');
    await writeFile(`${directory.path}/secrets/${name}`, '{"keys": 1}');
    const { code, stderr } = await runCommand(['init', '--out', directory.path]);
    assert.deepEqual([code, await readFile(`${directory.path}/a.test/${name}`, 'utf8')], [1, valid]);
    assert.ok(stderr.includes(`cannot use ${directory.path}/secrets/${name}`), stderr);
    await writeFile(`${directory.path}/secrets/${name}`, valid);
  }
});

test('reads files as the services do: in UTF-16, and with numbers in quotes', async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test');
  for (const path of [`${directory.path}/a.test/grapevine.yaml`, `${directory.path}/secrets/api-keys.json`]) {
    const text = (await readFile(path, 'utf8')).replace('port: 8443', 'port: "9443"');
    await writeFile(path, `\ufeff${text}`, 'utf16le');
  }
  await init(directory.path, '--nodes', 'b.test');
  const { gateway, node } = configOf(directory.path, 'a.test');
  assert.deepEqual([gateway.port, node.seeds.length], [9443, 2]);
  assert.deepEqual(JSON.parse(await readFile(`${directory.path}/a.test/api-keys.json`, 'utf8')), { keys: [] });
});

test('cells have their own keys, seeds and voters, and gateways know all of them', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, '--cell', 'eu', '--nodes', 'a.test', '--gateways', 'g.test', '--cell-hosts', 'eu.test');
  const written = await init(out, '--cell', 'us', '--nodes', 'b.test', '--gateways', 'h.test');
  assert.deepEqual([written['a.test'], written['g.test']], [['processes.json'], ['edge-us.key', 'grapevine.yaml']]);
  const { cell, node, bffWeb } = configOf(out, 'b.test');
  assert.deepEqual([cell, node.queues.voters, bffWeb.seeds], ['us', ['b'], ['https://b.test:7101']]);
  const read = (path: string) => readFile(`${out}/${path}`, 'utf8');
  for (const key of ['cluster.key', 'edge.key'])
    assert.notEqual(await read(`a.test/${key}`), await read(`b.test/${key}`));
  assert.equal(await read('h.test/edge-eu.key'), await read('a.test/edge.key'));
  assert.deepEqual(configOf(out, 'h.test').gateway.cells, configOf(out, 'g.test').gateway.cells);
  assert.equal(new X509Certificate(await read('h.test/tls.pem')).checkHost('eu.test'), 'eu.test');

  const mistakes = [
    [['--nodes', 'c.test'], /add --cell NAME: a new name, or one of eu, us/],
    [['--cell', 'us', '--bffs', 'a.test'], /a.test belongs to the cell eu/],
    [['--cell', 'asia'], /the new cell asia needs --nodes/],
    [['--gateways', 'a.test'], /gateways need hosts of their own/],
  ];
  for (const [flags, message] of mistakes)
    assert.match((await runCommand(['init', '--out', out, ...flags])).stderr, message);
  await rm(`${out}/a.test`, { recursive: true });
  await init(out);
  assert.deepEqual(Object.keys(configOf(out, 'g.test').gateway.cells), ['us']);
});

test('an existing cluster becomes the default cell, and keeps its keys', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, '--nodes', 'a.test', '--gateways', 'g.test');
  const early = await runCommand(['init', '--out', out, '--cell', 'us', '--nodes', 'b.test']);
  assert.match(early.stderr, /Give it a name first/);
  assert.deepEqual((await init(out, '--cell', 'eu'))['a.test'], ['grapevine.yaml']);
  await init(out, '--cell', 'us', '--nodes', 'b.test');
  const { eu, us } = configOf(out, 'g.test').gateway.cells;
  assert.deepEqual([eu.default, eu.upstreams.web, us.default], [true, ['https://a.test:8081'], false]);
});

test('a cluster that becomes a cell keeps the options and the discovery of its BFFs', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, '--nodes', 'a.test', '--gateways', 'g.test');
  await editConfig(out, 'g.test', (document) => {
    document.setIn(['gateway', 'upstreams', 'web'], { instances: ['https://a.test:8081'], sticky: 'principal' });
    document.setIn(['gateway', 'upstreams', 'mobile'], { kind: 'dns', name: 'bffs.test', port: 8_082 });
  });
  const { web, mobile, service } = configOf(out, 'g.test').gateway.upstreams;
  await init(out, '--cell', 'eu');
  assert.deepEqual(configOf(out, 'g.test').gateway.cells['eu']?.upstreams, { web, mobile, service });
});

test('a file without its last cell is not the beginning of the one before, which gateways would reject', async () => {
  for (const isFromEarlierRelease of [false, true]) {
    await using directory = await temporaryFolder();
    const [out, file] = [directory.path, `${directory.path}/g.test/grapevine.yaml`];
    await init(out, '--cell', 'eu', '--nodes', 'a.test', '--gateways', 'g.test');
    await init(out, '--cell', 'us', '--nodes', 'b.test');
    if (isFromEarlierRelease) await writeFile(file, (await readFile(file, 'utf8')).replace(/\n#.*\n$/, ''));
    const before = await readFile(file, 'utf8');
    await rm(`${out}/b.test`, { recursive: true });
    await init(out);
    assert.deepEqual(Object.keys(configOf(out, 'g.test').gateway.cells), ['eu']);
    assert.ok(!before.startsWith(await readFile(file, 'utf8')));
  }
});

test('token and api-key warn of a credential that fits no cell of the deployment', async () => {
  await using directory = await temporaryFolder();
  const [out, file] = [directory.path, `${directory.path}/g.test/grapevine.yaml`];
  await init(out, '--cell', 'eu', '--nodes', 'a.test', '--gateways', 'g.test');
  const run = (command: string, ...flags: string[]) => runCommand([command, '--data-dir', out, ...flags]);
  for (const command of ['token', 'api-key']) {
    const { code, stdout, stderr } = await run(command, '--cell', 'ue');
    assert.deepEqual([code, stdout.split('\n').length], [0, 2]);
    assert.match(stderr, /^grapevine: warning: .* no cell ue, .* one of eu\.\n$/);
    assert.match((await run(command)).stderr, /no default cell/);
    assert.equal((await run(command, '--cell', 'eu')).stderr, '');
  }
  const options = '  cellClaim: org\n  cells:\n    eu:\n      default: true\n      claimValues: [acme]\n';
  await writeFile(file, (await readFile(file, 'utf8')).replace('  cells:\n    eu:\n', options));
  assert.equal((await run('token')).stderr, '');
  assert.equal((await run('token', '--claim', 'org=acme')).stderr, '');
  assert.match((await run('token', '--claim', 'org=acne')).stderr, /no cell acne/);
  const { stdout, stderr } = await run('token', '--cell', 'acme');
  assert.deepEqual([decodeJwt(stdout.trim()).org, stderr], ['acme', '']);
  await writeFile(file, 'gateway: [');
  assert.equal((await run('token', '--cell', 'eu')).code, 0);
});

test("the operator's token has the issuer and audience that the gateway expects", async () => {
  await using directory = await temporaryFolder();
  await init(directory.path, '--nodes', 'a.test');
  const file = `${directory.path}/a.test/grapevine.yaml`;
  const document = parseDocument(await readFile(file, 'utf8'));
  document.setIn(['gateway', 'auth', 'issuer'], 'acme');
  document.setIn(['gateway', 'auth', 'audience'], 'shop');
  await writeFile(file, String(document));
  await init(directory.path);
  const [, token] = /GRAPEVINE_TOKEN='(.*)'/.exec(await readFile(`${directory.path}/${operatorFileOf()}`, 'utf8'));
  assert.partialDeepStrictEqual(decodeJwt(token), { iss: 'acme', aud: 'shop' });
});

test('with domains, all gateways get one account for their certificates, also those that are added later', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  await init(out, '--nodes', 'a.test,b.test', '--domains', 'api.test');
  assert.deepEqual((await init(out, '--gateways', 'g.test'))['a.test'], ['processes.json']);
  await init(out, '--domains', 'api.test,www.test');
  const keys = new Set();
  for (const host of ['a.test', 'b.test', 'g.test']) {
    const { httpPort, tls } = configOf(out, host).gateway;
    assert.deepEqual([httpPort, tls.certFile, tls.acme.domains], [8_080, 'tls.pem', ['api.test', 'www.test']]);
    keys.add(await readFile(`${out}/${host}/${tls.acme.accountKeyFile}`, 'utf8'));
  }
  assert.equal(keys.size, 1);
});

test('the certificates of gateways name the balancer, also renewed ones and those of later gateways', async () => {
  await using directory = await temporaryFolder();
  const out = directory.path;
  const namesOf = async (host) => new X509Certificate(await readFile(`${out}/${host}/tls.pem`)).subjectAltName;
  await init(out, '--nodes', 'a.test', '--gateways', 'f.test,g.test');
  await init(out, '--balancer', 'api.test,10.0.0.9');
  await rm(`${out}/g.test/tls.pem`);
  assert.deepEqual((await init(out, '--gateways', 'h.test'))['f.test'], []);
  for (const host of ['f.test', 'g.test', 'h.test']) {
    assert.equal(await namesOf(host), `DNS:${host}, DNS:api.test, IP Address:10.0.0.9`);
  }
  assert.equal(await namesOf('a.test'), 'DNS:a.test');
});
