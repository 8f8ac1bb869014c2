import assert from 'node:assert/strict';
import { mkdir, readFile, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { apiKeyFileSchema, apiKeyHash, apiKeyIdOf } from '@grapevine/shared/identity/api-key.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { spawnGrapevine } from '@grapevine/test/e2e/command.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { decodeJwt, decodeProtectedHeader } from 'jose';
import { stoppedNodeDirectories } from '../files/node-directories.ts';
import { lockDataDir } from '../supervisor/instance-lock.ts';
import { recordProcesses } from '../supervisor/run-record.ts';
import { makeMissingSecrets } from '../supervisor/secrets.ts';
import { runCommand } from './command.fixture.ts';

test('token prints only a token, which has the requested claims', async () => {
  await using directory = await temporaryFolder();
  await makeMissingSecrets(`${directory.path}/secrets`, systemRandom);
  const options = ['--scope', 'messages:read,cluster:read', '--subject', 'ada', '--ttl', '2h', '--alg', 'HS256'];
  const { code, stdout, stderr } = await runCommand(['token', '--data-dir', directory.path, ...options]);
  assert.deepEqual({ code, stderr }, { code: 0, stderr: '' });
  const token = stdout.trimEnd();
  assert.equal(decodeProtectedHeader(token).alg, 'HS256');
  const { sub, scope, iat = 0, exp, iss, aud } = decodeJwt(token);
  assert.deepEqual(
    { sub, scope, iss, aud, ttl: (exp ?? 0) - iat },
    { sub: 'ada', scope: 'messages:read cluster:read', iss: 'grapevine', aud: 'grapevine', ttl: 7_200 },
  );
});

test('a token for own services has further claims, and no scope of Grapevine unless it is named', async () => {
  await using directory = await temporaryFolder();
  await makeMissingSecrets(`${directory.path}/secrets`, systemRandom);
  const claimsOf = async (...options: string[]) =>
    decodeJwt(
      (await runCommand(['token', '--data-dir', directory.path, '--own-scope', 'a:read', ...options])).stdout.trim(),
    );
  const { scope, name, sum } = await claimsOf('--claim', 'name=Ada', '--claim', 'sum=1+1=2');
  assert.deepEqual([scope, name, sum], ['a:read', 'Ada', '1+1=2']);
  assert.equal((await claimsOf('--scope', 'cluster:read')).scope, 'cluster:read a:read');
});

test('--json prints tokens and keys with their id and expiry', async () => {
  await using directory = await temporaryFolder();
  await makeMissingSecrets(`${directory.path}/secrets`, systemRandom);
  const signed = JSON.parse(
    (await runCommand(['token', '--data-dir', directory.path, '--ttl', '2h', '--json'])).stdout,
  );
  assert.equal(decodeJwt(signed.token).sub, 'cli');
  assert.equal(signed.expiresInSeconds, 7_200);
  const made = JSON.parse((await runCommand(['api-key', '--data-dir', directory.path, '--json'])).stdout);
  assert.deepEqual([made.id, made.expires], [apiKeyIdOf(made.key), null]);
});

test('token rejects unknown scopes, lifetimes and algorithms', async () => {
  const cases = [
    ['--scope', 'everything', /There is no scope everything; expected some of messages:read/],
    ['--own-scope', 'messages:read', /Those of Grapevine go into --scope/],
    ['--claim', 'sub=ada', /Expected name=text, with a name other than/],
    ['--ttl', '5', /Expected a duration such as 90s/],
    ['--alg', 'none', /Allowed choices are EdDSA, HS256/],
    ['--subject', '', /Expected 1 to 256 characters/],
  ] as const;
  for (const [flag, value, message] of cases) {
    const { code, stderr } = await runCommand(['token', flag, value]);
    assert.equal(code, 64);
    assert.match(stderr, message);
  }
});

test('api-key prints the key and stores only its hash, after earlier ones', async () => {
  await using directory = await temporaryFolder();
  await makeMissingSecrets(`${directory.path}/secrets`, systemRandom);
  const options = ['--subject', 'ada', '--scope', 'cluster:read', '--rate', '50/200', '--ttl', '2h'];
  const first = await runCommand(['api-key', '--data-dir', directory.path, ...options]);
  const second = await runCommand(['api-key', '--data-dir', directory.path]);
  assert.deepEqual([first.code, first.stderr, second.code], [0, '', 0]);
  const text = await readFile(`${directory.path}/secrets/api-keys.json`, 'utf8');
  const { keys } = apiKeyFileSchema.parse(JSON.parse(text));
  for (const [index, key] of [first.stdout.trimEnd(), second.stdout.trimEnd()].entries()) {
    assert.equal(keys[index]?.id, apiKeyIdOf(key));
    assert.equal(keys[index]?.sha256, apiKeyHash(key).toString('hex'));
    assert.ok(!text.includes(key.slice(-43)), 'the secret is not stored');
  }
  const { subject, scopes, rate } = keys[0] ?? {};
  assert.deepEqual(
    { subject, scopes, rate },
    { subject: 'ada', scopes: ['cluster:read'], rate: { perSecond: 50, burst: 200 } },
  );
  const refused = await runCommand(['api-key', '--data-dir', directory.path, '--rate', '5/4']);
  assert.deepEqual([refused.code, /at least as large/.test(refused.stderr)], [64, true]);
  const elsewhere = await runCommand(['api-key', '--data-dir', `${directory.path}/none`]);
  assert.deepEqual([elsewhere.code, /grapevine up/.test(elsewhere.stderr)], [1, true]);
});

test('config check finds syntax errors in expressions, with their positions in the file and in the expression', async () => {
  await using directory = await temporaryFolder();
  const file = `${directory.path}/grapevine.yaml`;
  const route = [
    'direction: out',
    'topics: [a]',
    'to: {topic: b}',
    'jsonata:',
    '  filter: total > 1',
    '  body: (a + ]',
  ];
  await writeFile(file, `bridge:\n routes:\n  big:\n   ${route.join('\n   ')}\n`);
  const { code, stderr } = await runCommand(['config', 'check', file]);
  assert.equal(code, 1);
  assert.match(stderr, new RegExp(`^${file}:9:6: bridge.routes.big.jsonata.body: .* at character 6 \\[S0211]\n$`));
});

test('config check lists every problem with its position', async () => {
  await using directory = await temporaryFolder();
  const file = `${directory.path}/grapevine.yaml`;
  await writeFile(file, 'gateway:\n  port: 99999\nnode:\n  nam: x\n');
  const bad = await runCommand(['config', 'check', file], { env: { GRAPEVINE_LOG__LEVEL: 'loud' } });
  assert.equal(bad.code, 1);
  assert.match(bad.stderr, new RegExp(`^${file}:2:3: gateway\\.port: expected at most 65535, found 99999$`, 'm'));
  assert.match(bad.stderr, new RegExp(`^${file}:4:3: node\\.nam: there is no such option`, 'm'));
  assert.match(bad.stderr, /^GRAPEVINE_LOG__LEVEL: log\.level: /m);
  const forPrograms = await runCommand(['config', 'check', file, '--json']);
  const { problems } = JSON.parse(forPrograms.stdout) as { problems: { place: string; message: string }[] };
  assert.deepEqual([forPrograms.code, forPrograms.stderr, problems.length], [1, '', 2]);
  assert.equal(problems[0]?.place, `${file}:4:3`);
  await writeFile(file, 'gateway:\n  port: 8443\n');
  assert.deepEqual(await runCommand(['config', 'check', file]), { code: 0, stdout: `${file} is valid.\n`, stderr: '' });
  const missing = await runCommand(['config', 'check', `${file}.old`]);
  assert.equal(missing.code, 1);
  assert.match(missing.stderr, /Cannot read the configuration file .*\[CONFIG_INVALID\]/);
});

test('config check warns of own services that would get the identity for BFFs', async () => {
  await using directory = await temporaryFolder();
  const file = `${directory.path}/grapevine.yaml`;
  const upstreams = { shop: ['http://127.0.0.1:1'] };
  const route = (upstream, path) => ({ name: upstream, path, upstream, scopes: 'public' });
  const routes = [route('shop', '/shop/**'), route('mobile', '/mobile/**'), route('web', '/**')];
  const check = async (gateway, ...flags) => {
    await writeFile(file, JSON.stringify({ gateway: { upstreams, ...gateway } }));
    return runCommand(['config', 'check', file, ...flags]);
  };
  const { code, stderr } = await check({ routes });
  assert.equal(code, 0);
  assert.match(stderr, /^grapevine: warning: gateway\.bffs is not set.*: shop, web\. /);
  assert.equal(JSON.parse((await check({ routes }, '--json')).stdout).warnings.length, 1);
  assert.equal((await check({ routes, bffs: ['mobile'] })).stderr, '');
  assert.equal((await check({ extraRoutes: routes.slice(0, 1) })).stderr, '');
});

test('config check warns of refused addresses, missing files and misspelt scopes', async () => {
  await using directory = await temporaryFolder();
  const file = `${directory.path}/grapevine.yaml`;
  const warningsOf = async (config) => {
    await writeFile(file, JSON.stringify(config));
    const { code, stdout } = await runCommand(['config', 'check', file, '--json']);
    assert.equal(code, 0, stdout);
    return JSON.parse(stdout).warnings.join('\n');
  };
  const secrets = ['whsec_MfKQ9r8GKYqrTwjUPD8ILPZIo2LaLaSw'];
  const hook = (url, allowedAddresses) =>
    warningsOf({ webhooks: { allowedAddresses, endpoints: { shop: { url, topics: ['a'], secrets } } } });
  for (const url of ['http://127.0.0.1:1/hook', 'http://localhost:1']) {
    assert.match(await hook(url), /^webhooks\.endpoints\.shop\.url: .* not in webhooks\.allowedAddresses/);
    assert.equal(await hook(url, ['127.0.0.0/8']), '');
  }
  assert.equal(await hook('https://shop.example'), '');

  const password = (passwordFile) => {
    const redis = { url: 'redis://127.0.0.1:1', key: 'a', passwordFile };
    return warningsOf({ bridge: { routes: { shop: { direction: 'in', topic: 'a', allowJobHeaders: false, redis } } } });
  };
  assert.match(await password(`${file}.none`), /^bridge\.routes\.shop\.redis\.passwordFile: this machine has no /);
  assert.equal(await password(file), '');

  const route = (scopes) => {
    const extraRoutes = [{ name: 'shop', path: '/shop', upstream: 'shop', scopes }];
    return warningsOf({ gateway: { upstreams: { shop: ['http://127.0.0.1:1'] }, extraRoutes } });
  };
  assert.match(await route('autenticated'), /^The route shop needs autenticated, .* `scopes: authenticated`\?$/);
  assert.match(await route({ read: 'public', write: 'orders:write' }), /`scopes: public`\?$/);
  assert.match(await route(['admin', 'message:read']), /Did you mean `scopes: messages:read`\?$/);
  for (const scopes of ['authenticated', 'messages:read', 'admin', 'publish']) assert.equal(await route(scopes), '');
});

test('config schema describes every option', async () => {
  const schema = JSON.parse((await runCommand(['config', 'schema'])).stdout);
  assert.deepEqual(Object.keys(schema.properties), [
    'cell',
    'log',
    'tracing',
    'secrets',
    'node',
    'bffWeb',
    'bffMobile',
    'bffService',
    'presence',
    'endUsers',
    'gateway',
    'webhooks',
    'bridge',
    'archive',
  ]);
  assert.match(schema.properties.node.properties.gossip.properties.fanout.description, /Peers to pull from/);
});

test('a reader that closes the pipe, such as head, causes no failure', async () => {
  const { child, ended } = spawnGrapevine(['config', 'schema']);
  child.stderr.resume();
  child.stdout.destroy();
  assert.equal(await ended, 0);
});

test('without a local cluster, the error says how to start one', async () => {
  await using directory = await temporaryFolder();
  const { code, stderr } = await runCommand(['status', '--data-dir', directory.path]);
  assert.equal(code, 2);
  assert.match(
    stderr,
    /^grapevine: no cluster runs from .*; start one with `grapevine up --data-dir \S+`, or select a gateway with --url/,
  );
});

test('cluster.json selects the local cluster, and its tokens are sent to no other', async () => {
  await using directory = await temporaryFolder();
  await mkdir(directory.path, { recursive: true });
  const gateway = `http://127.0.0.1:${await lastingPort()}`;
  const tokens = { web: 'w', mobile: 'm', operator: 'o' };
  const content = { gateway, admin: gateway, console: gateway, tokens, processes: [] };
  await writeFile(`${directory.path}/cluster.json`, JSON.stringify(content));
  const local = await runCommand(['status', '--data-dir', directory.path]);
  assert.ok(local.stderr.includes(`cannot reach the gateway at ${gateway} `), local.stderr);
  const other = `http://127.0.0.1:${await lastingPort()}`;
  const elsewhere = await runCommand(['status', '--data-dir', directory.path, '--url', other]);
  assert.ok(elsewhere.stderr.includes(`there is no token for ${other}`), elsewhere.stderr);
  const options = ['status', '--data-dir', directory.path];
  const wrong = await runCommand([...options, '--url', 'ftp://x']);
  assert.deepEqual([elsewhere.code, wrong.code], [64, 64]);
  assert.match(wrong.stderr, /--url is ftp:\/\/x; expected http/);
  const wrongPort = await runCommand(options, { env: { GRAPEVINE_URL: 'http://x:99999' } });
  assert.equal(wrongPort.code, 64);
  assert.match(wrongPort.stderr, /GRAPEVINE_URL is http:\/\/x:99999; expected http/);
});

test('an unusable data directory is an error of one line', async () => {
  await using directory = await temporaryFolder();
  const file = `${directory.path}/file`;
  await writeFile(file, '');
  const up = await runCommand(['up', '--data-dir', file]);
  assert.equal(up.code, 1);
  assert.match(
    up.stderr,
    /^grapevine: cannot create the data directory .*\/file \(EEXIST\); use another one: `grapevine up --data-dir DIRECTORY`\n$/,
  );
  const fsck = await runCommand(['fsck', file]);
  assert.equal(fsck.code, 1);
  assert.match(fsck.stderr, /^grapevine: cannot read .*\/file \(ENOTDIR\); name the data directory .*\n$/);
  await writeFile(`${directory.path}/cluster.json`, '{');
  const status = await runCommand(['status', '--data-dir', directory.path]);
  assert.equal(status.code, 1);
  assert.match(status.stderr, /^grapevine: .*\/cluster\.json is not valid JSON.*\[DATA_DIR_UNUSABLE\]\n$/);
});

test('help shows defaults as users type them, and a token needs a scope', async () => {
  const help = (await runCommand(['token', '--help'])).stdout.replace(/\s+/g, ' ');
  assert.match(help, /\(default: messages:read messages:write\)/);
  assert.match(help, /\(default: 1h\)/);
  assert.doesNotMatch((await runCommand(['publish', '--help'])).stdout, /default: \{\}/);
  const none = await runCommand(['token', '--scope', ' ']);
  assert.deepEqual([none.code, /at least one of messages:read/.test(none.stderr)], [64, true]);
});

test('fsck rejects the directory of a running cluster, but not one whose process ids others have now', async () => {
  await using directory = await temporaryFolder();
  const gateway = `http://127.0.0.1:${await lastingPort()}`;
  const tokens = { web: 'w', mobile: 'm', operator: 'o' };
  const processes = [{ name: 'node-1', pid: process.pid, http: gateway }];
  const content = { gateway, admin: gateway, console: gateway, tokens, processes };
  await writeFile(`${directory.path}/cluster.json`, JSON.stringify(content));
  recordProcesses(directory.path, [process.pid]);
  const { code, stderr } = await runCommand(['fsck', directory.path]);
  assert.equal(code, 1);
  assert.match(stderr, /^grapevine: a cluster runs from .*; stop it first/);
  await writeFile(`${directory.path}/up.pids`, `${process.pid} 1\n`);
  assert.deepEqual(await stoppedNodeDirectories(directory.path, { host: process }, 'the check'), [directory.path]);
  // As `up --single` does, which records no processes.
  await lockDataDir(directory.path, { pid: process.pid, isAlive: () => true });
  assert.match((await runCommand(['compact', directory.path])).stderr, /a cluster runs from/);
});

test('the help of every command has examples', async () => {
  const { stdout } = await runCommand(['--help']);
  const commands = [...stdout.matchAll(/^ {2}([a-z-]+) /gm)]
    .map(([, name]) => name ?? '')
    .filter((name) => name !== 'help' && name !== 'grapevine');
  for (const name of [
    'up',
    'node',
    'gateway',
    'bff-web',
    'bff-mobile',
    'bff-service',
    'token',
    'publish',
    'tail',
    'status',
    'compare',
    'verify',
    'fsck',
    'compact',
    'config',
    'completion',
  ]) {
    assert.ok(commands.includes(name), name);
    const help = await runCommand([name, '--help']);
    assert.equal(help.code, 0, name);
    if (name !== 'config') assert.match(help.stdout, /Examples?:\n {2}grapevine/, name);
  }
});

test('api-key and token refuse what the gateway could not read, and change no file', async () => {
  await using directory = await temporaryFolder();
  await makeMissingSecrets(`${directory.path}/secrets`, systemRandom);
  const path = `${directory.path}/secrets/api-keys.json`;
  const scopesOf = (length) => Array.from({ length }, (_, i) => `messages:read:customers/${i}/*`);
  const run = (command, scopes) => runCommand([command, '--data-dir', directory.path, '--scope', scopes.join(' ')]);
  for (const command of ['api-key', 'token']) {
    const { code, stdout, stderr } = await run(command, scopesOf(300));
    assert.deepEqual([code, stdout], [64, '']);
    assert.match(stderr, /--scope has 8889 characters; expected at most 8000/);
  }
  // Without indentation the file fits into the gateway's limit; as the command writes it, it does not.
  const entry = { id: '0'.repeat(16), sha256: '0'.repeat(64), subject: 'ada', scopes: scopesOf(250) };
  const nearlyFull = JSON.stringify({ keys: Array(120).fill(entry) });
  await writeFile(path, nearlyFull);
  const { code, stdout, stderr } = await run('api-key', scopesOf(1));
  assert.deepEqual([code, stdout, await readFile(path, 'utf8')], [1, '', nearlyFull]);
  assert.match(stderr, /the gateway reads at most 1048576 bytes/);
});

test('api-key stores every key that it prints, even if several commands run at once', async () => {
  await using directory = await temporaryFolder();
  await makeMissingSecrets(`${directory.path}/secrets`, systemRandom);
  const made = await Promise.all(
    Array.from({ length: 6 }, () => runCommand(['api-key', '--data-dir', directory.path])),
  );
  const { keys } = JSON.parse(await readFile(`${directory.path}/secrets/api-keys.json`, 'utf8'));
  assert.deepEqual(keys.map(({ id }) => id).sort(), made.map(({ stdout }) => apiKeyIdOf(stdout.trim())).sort());
});

test('the directories of nodes are found in the order of their numbers, also with leading zeros', async () => {
  await using directory = await temporaryFolder();
  const nodes = ['node-01', 'node-2', 'node-10'].map((name) => `${directory.path}/${name}`);
  for (const path of [...nodes, `${directory.path}/logs`]) await mkdir(path);
  assert.deepEqual(await stoppedNodeDirectories(directory.path, { host: process }, 'the check'), nodes);
});
