import assert from 'node:assert/strict';
import { symlink, writeFile } from 'node:fs/promises';
import { test } from 'node:test';
import { grapevine } from '@grapevine/test/e2e/command.ts';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { runCommand } from './command.fixture.ts';

async function warningsOf(text: string, env = {}): Promise<string> {
  await using directory = await temporaryFolder();
  await writeFile(`${directory.path}/g.yaml`, text);
  const { code, stderr } = await runCommand(['config', 'check', `${directory.path}/g.yaml`], { env });
  assert.equal(code, 0, stderr);
  return stderr;
}

test('warns of a variable with one underscore after its section, unless Kubernetes has set it', async () => {
  for (const name of ['GRAPEVINE_GATEWAY_PORT', 'GRAPEVINE_BFF_WEB_MAX_COST']) {
    assert.match(await warningsOf('', { [name]: '9999' }), new RegExp(`warning: ${name} is ignored`));
  }
  const env = {
    GRAPEVINE_GATEWAY__PORT: '9999',
    GRAPEVINE_DATA_DIR: 'data',
    GRAPEVINE_GATEWAY_PORT: 'tcp://10.0.0.1:8080',
    GRAPEVINE_GATEWAY_PORT_8080_TCP_PORT: '8080',
    GRAPEVINE_GATEWAY_SERVICE_HOST: '10.0.0.1',
  };
  assert.equal(await warningsOf('', env), '');
});

test('warns of a node that has seeds but no voters', async () => {
  const seeds = "seeds: ['a.test:7201', 'b.test:7201']";
  assert.match(await warningsOf(`node: {${seeds}}`), /node\.queues\.voters is empty, so work queues.* are off/);
  assert.equal(await warningsOf(`node: {${seeds}, queues: {voters: [a]}}`), '');
});

test('warns of the development mode if other machines can reach the web BFF', async () => {
  assert.match(await warningsOf('bffWeb: {host: 0.0.0.0}'), /bffWeb\.mode is development/);
  assert.equal(await warningsOf('bffWeb: {host: 0.0.0.0, mode: production}'), '');
});

test('warns of a certificate with the key of another one', async () => {
  await using directory = await temporaryFolder();
  const authority = new CertificateAuthority(directory.path, 'ca');
  const tls = { ...authority.issue('own'), keyFile: authority.issue('other').keyFile };
  assert.match(await warningsOf(JSON.stringify({ node: { tls } })), /own.pem or .*other.key.* does not belong/);
});

test('checks a directory as services read it, and suggests the directory for a file in it', async () => {
  await using directory = await temporaryFolder();
  await runCommand(['init', '--out', directory.path, '--nodes', 'a.test']);
  const host = `${directory.path}/a.test`;
  const { ending, stdout, stderr } = await grapevine('config', 'check', host);
  assert.deepEqual([ending, stdout, stderr], [0, `${host} is valid.\n`, '']);
  assert.ok((await grapevine('config', 'check', directory.path)).stderr.includes(`${directory.path}/grapevine.yaml`));
  const ofFile = await runCommand(['config', 'check', `${host}/grapevine.yaml`]);
  assert.ok(ofFile.stderr.includes(`--config ${host}.`), ofFile.stderr);
});

test('says in one line why a path cannot be opened', async () => {
  await using directory = await temporaryFolder();
  await symlink('loop', `${directory.path}/loop`);
  const { code, stderr } = await runCommand(['config', 'check', `${directory.path}/loop`]);
  assert.deepEqual([code, stderr], [1, `grapevine: cannot open ${directory.path}/loop (ELOOP).\n`]);
});

async function explained(...args) {
  const routes = [
    { name: 'metrics', path: '/metrics', scopes: 'public', respond: { status: 403 } },
    { name: 'billing', path: '/billing', upstream: 'app', scopes: 'billing', respond: { status: 503 } },
    { name: 'me', path: '/users/me/**', upstream: 'app', scopes: 'authenticated' },
    { name: 'user', path: '/users/{id}', upstream: 'app', scopes: 'support', maxBodyBytes: 1_000 },
    {
      name: 'wiki',
      hosts: ['wiki.test'],
      path: '/wiki/**',
      upstream: 'app',
      scopes: 'public',
      forwardAuth: { upstream: 'app' },
    },
    { name: 'api', path: '/api/**', rewrite: '/', upstream: 'app', scopes: 'public', transparent: true },
  ];
  await using directory = await temporaryFolder();
  const gateway = { standalone: true, upstreams: { app: ['http://app.test'] }, routes };
  await writeFile(`${directory.path}/g.yaml`, JSON.stringify({ gateway }));
  return await runCommand(['config', 'check', `${directory.path}/g.yaml`, ...args]);
}

test('explains the route, the path at the upstream and the guards of a request', async () => {
  const { code, stdout } = await explained('--url', 'https://shop.test/users/me?a=1');
  assert.equal(code, 0);
  assert.deepEqual(stdout.trimEnd().split('\n').slice(1), [
    'route     me, needs a credential',
    'upstream  app, path /users/me?a=1',
    'guard     user, needs the scope support and its rule for maxBodyBytes: it covers /users/{name} of app, and the request may reach /users/me',
    'result    forwarded, if it has all that the lines above need',
  ]);
});

test('explains why a request is refused', async () => {
  for (const [args, expected] of [
    [
      ['--url', '/api/METRICS'],
      /route +api.*\n.*path \/METRICS\nguard +metrics, responds with 403.*\nresult +403, the fixed response of metrics/,
    ],
    [
      ['--url', '/api/billing'],
      /guard +billing, responds with 503.*\nresult +503, the fixed response of billing, if it has the scope billing\n/,
    ],
    [['--url', '/api/wiki'], /route +api.*\n.*\nguard +wiki, needs forward auth by app.*\nresult +403 FORBIDDEN/],
    [['--url', 'http://wiki.test/api/wiki'], /guard +wiki.*\nresult +forwarded/],
    [['--url', '/api/a', '--method', 'move', '--header', 'Destination=/users/7'], /guard +user.*PUT \/users\/7\/\*\*/],
    [['--url', '/users/../api'], /valid.\nresult +400 BAD_REQUEST: .*dot segment/],
    [
      ['--url', '/api/a', '--method', 'POST', '--header', 'X-Http-Method=PUT', '--header', 'X-Http-Method=DELETE'],
      /result +400 BAD_REQUEST: .*method override/,
    ],
    [['--url', '/nothing'], /result +404/],
    [['--url', '/users/7', '--method', 'LOCK'], /result +405.*\(user\)/],
  ]) {
    assert.match((await explained(...args)).stdout, expected);
  }
});

test('explains a request as JSON, and refuses one that is incomplete', async () => {
  const { request } = JSON.parse((await explained('--url', '/api/users/7', '--json')).stdout);
  assert.deepEqual([request.route, request.upstream.path, request.guards[0].route], ['api', '/users/7', 'user']);
  for (const args of [
    ['--method', 'GET'],
    ['--url', 'users'],
    ['--url', 'http://a b/'],
    ['--url', '/', '--method', '/'],
    ['--url', '/', '--header', 'Destination: /a?b=c'],
  ]) {
    assert.equal((await explained(...args)).code, 64, args.join(' '));
  }
});
