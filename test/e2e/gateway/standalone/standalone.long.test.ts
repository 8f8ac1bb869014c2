/** Follows docs/gateway/overview.md in empty directories. */
import assert from 'node:assert/strict';
import { execFile } from 'node:child_process';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { copyFile, mkdir, readdir, readFile, rename, writeFile } from 'node:fs/promises';
import { createServer } from 'node:http';
import { Agent, get } from 'node:https';
import { type TestContext, test } from 'node:test';
import { promisify } from 'node:util';
import { createLocalJWKSet, exportJWK, generateKeyPair, jwtVerify, SignJWT } from 'jose';
import { WebSocketServer } from 'ws';
import { parse, stringify } from 'yaml';
import { CertificateAuthority } from '../../../fixtures/certificates.ts';
import { codeBlock } from '../../../fixtures/code-blocks.ts';
import { lastingPort } from '../../../fixtures/lasting-port.ts';
import { startPebble } from '../../../fixtures/servers/pebble.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { ask } from '../../../gateway/support/ask.ts';
import { startRecordingUpstream } from '../../../gateway/support/recording-upstream.ts';
import { program, startGateway } from './gateway-command.ts';

const run = async (cwd, ...args) =>
  (await promisify(execFile)(process.execPath, [program, ...args], { cwd })).stdout.trim();

async function startService(t: TestContext) {
  const service = await startRecordingUpstream();
  t.after(() => service.stop());
  return service;
}

test('one command puts a service behind the gateway, and leaves no file', async (t) => {
  await using folder = await temporaryFolder();
  const service = await startService(t);
  const { url, adminUrl } = await startGateway(t, folder.path, ['--to', service.url]);
  for (const path of ['/', '/web/graphql', '/a%2Fb;c']) {
    assert.equal((await ask(url + path, { method: 'PUT', headers: { authorization: 'Basic YTpi' } })).status, 200);
    assert.deepEqual(
      [service.received.at(-1).url, service.received.at(-1).headers.authorization],
      [path, 'Basic YTpi'],
    );
  }
  assert.equal(service.received.at(-1).headers.host, new URL(service.url).host);
  await assert.rejects(run(folder.path, 'gateway', '--transparent', '--config', 'none.yaml'), /needs --to/);
  assert.equal((await ask(`${adminUrl}/readyz`)).status, 200);
  assert.deepEqual(await readdir(folder.path), []);
});

test('the service may start after the command, and gets WebSockets', async (t) => {
  await using folder = await temporaryFolder();
  const port = await lastingPort();
  const { url } = await startGateway(t, folder.path, ['--to', `http://127.0.0.1:${port}`]);
  assert.equal((await ask(url)).status, 503);
  const service = new WebSocketServer({ host: '127.0.0.1', port }).on('connection', (socket) => socket.send('hello'));
  t.after(() => service.close());
  await until('the service responds', async () => (await ask(url)).status === 426);
  const client = new WebSocket(url);
  assert.equal((await once(client, 'message'))[0].data, 'hello');
  client.close();
});

test("the guide's file adds HTTPS, tokens and a rate, with several workers and two gateways behind one name", async (t) => {
  await using folder = await temporaryFolder();
  const service = await startService(t);
  const [httpPort, domain] = [await lastingPort(), 'api.example'];
  await using pebble = await startPebble(folder.path, [domain], httpPort);
  const { publicKey, privateKey } = await generateKeyPair('ES256');
  const keys = [{ ...(await exportJWK(publicKey)), alg: 'ES256', kid: 'k' }];
  await using provider = createServer(({ url }, response) =>
    response
      .setHeader('connection', 'close')
      .end(JSON.stringify(url === '/keys' ? { keys } : { issuer, jwks_uri: `${issuer}/keys` })),
  ).listen(0, '127.0.0.1');
  await once(provider, 'listening');
  const issuer = `http://127.0.0.1:${provider.address().port}`;

  const text = codeBlock('docs/gateway/overview.md', 'yaml', 'acme');
  const { gateway } = parse(
    text.replace('http://127.0.0.1:3000', service.url).replace('https://login.example', issuer),
  );
  gateway.tls.acme.directory = pebble.directory;
  const [a, b] = [`${folder.path}/a`, `${folder.path}/b`];
  await Promise.all([mkdir(a), mkdir(b)]);
  const auth = { ...gateway.auth, apiKeysFile: 'api-keys.json' };
  const partner = { name: 'partner', path: '/partner', upstream: 'app', scopes: 'orders:read', apiKeyHeader: 'apikey' };
  const routes = [{ ...partner, keepHeaders: ['authorization'] }, ...gateway.routes];
  await writeFile(`${a}/grapevine.yaml`, stringify({ gateway: { ...gateway, httpPort, auth, routes } }));
  const apikey = await run(
    a,
    'api-key',
    '--config',
    '.',
    '--own-scope',
    'orders:read',
    '--rate',
    '50',
    '--rate',
    '2/day',
  );
  assert.equal(await run(a, 'config', 'check'), 'grapevine.yaml is valid.');
  const trust = { NODE_EXTRA_CA_CERTS: pebble.caFile };
  const first = await startGateway(t, a, ['--config', 'grapevine.yaml'], { ...trust, GRAPEVINE_GATEWAY__WORKERS: '2' });

  const secure = async ({ port }, path, headers = {}, options = {}) => {
    const request = get({
      host: '127.0.0.1',
      servername: domain,
      port,
      path,
      headers,
      ca: pebble.root,
      agent: false,
      ...options,
    });
    const [response] = await once(request, 'response');
    const { serialNumber } = response.socket.getPeerCertificate();
    return { status: response.statusCode, serialNumber, body: (await response.toArray()).join('') };
  };
  const many = (count, ...call) => Array.fromAsync({ length: count }, () => secure(...call));
  const statuses = async (...call) => (await many(...call)).map(({ status }) => status);
  await until('all workers have a certificate', () => many(20, first, '/').catch(() => undefined), 120_000);
  const redirect = await ask(`http://127.0.0.1:${httpPort}/a?b`, { headers: { host: domain } });
  assert.deepEqual([redirect.status, redirect.headers.location], [308, `https://${domain}/a?b`]);

  const token = await new SignJWT({ iss: issuer, aud: gateway.auth.audience, sub: 'ada' })
    .setProtectedHeader({ alg: 'ES256', kid: 'k' })
    .setExpirationTime('1h')
    .sign(privateKey);
  assert.deepEqual(await statuses(1, first, '/orders'), [401]);
  assert.deepEqual(new Set(await statuses(10, first, '/orders', { authorization: `Bearer ${token}` })), new Set([200]));
  const identityKeys = createLocalJWKSet(
    JSON.parse((await secure(first, '/.well-known/grapevine-identity-keys')).body),
  );
  for (const { headers } of service.received.filter(({ url }) => url === '/orders')) {
    assert.equal((await jwtVerify(headers['grapevine-identity'], identityKeys)).payload.sub, 'ada');
  }
  assert.deepEqual(await statuses(6, first, '/login'), [200, 200, 200, 200, 200, 429]);
  assert.deepEqual(await statuses(3, first, '/partner', { apikey, authorization: 'Bearer theirs' }), [200, 200, 429]);
  const { headers } = service.received.findLast(({ url }) => url === '/partner');
  assert.deepEqual([headers.apikey, headers.authorization], [undefined, 'Bearer theirs']);

  // The challenges of the second gateway all arrive at the first.
  const { caFile, ...files } = new CertificateAuthority(b, 'own').issue('internal');
  const tls = { ...files, acme: { ...gateway.tls.acme, accountKeyFile: `${a}/data/acme/account.key` } };
  await writeFile(`${b}/grapevine.yaml`, stringify({ gateway: { ...gateway, tls, httpPort: await lastingPort() } }));
  const second = await startGateway(t, b, ['--config', '.'], trust);
  await until('the second has a certificate', () => secure(second, '/').catch(() => undefined), 120_000);
  assert.equal((await secure(second, '/', {}, { servername: '', ca: await readFile(caFile) })).status, 401);

  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  t.after(() => agent.destroy());
  const before = await secure(first, '/', {}, { agent });
  const stored = 'data/acme/127.0.0.1.domains.pem';
  await copyFile(`${b}/${stored}`, `${a}/new.pem`);
  await rename(`${a}/new.pem`, `${a}/${stored}`);
  const { serialNumber } = new X509Certificate(await readFile(`${a}/${stored}`));
  await until('it is replaced', async () =>
    (await many(10, first, '/')).every((one) => one.serialNumber === serialNumber),
  );
  assert.equal((await secure(first, '/', {}, { agent })).serialNumber, before.serialNumber);
  assert.match((await ask(`${first.adminUrl}/metrics`)).body, /^grapevine_certificate_failed_orders\S* 0$/m);
});

for (const workers of ['1', '2']) {
  test(`with ${workers} workers, a dead domain leaves the gateway unready until a reload adds others`, async (t) => {
    await using folder = await temporaryFolder();
    const [httpPort, added] = [await lastingPort(), ['a.test', 'b.test']];
    await using pebble = await startPebble(folder.path, added, httpPort);
    const routes = [{ name: 'all', path: '/**', scopes: 'public', respond: { status: 204 } }];
    const configure = (domains) => {
      const gateway = { standalone: true, httpPort, routes, tls: { acme: { domains, directory: pebble.directory } } };
      return writeFile(`${folder.path}/grapevine.yaml`, stringify({ gateway }));
    };
    await configure(['dead.test']);
    const variables = { NODE_EXTRA_CA_CERTS: pebble.caFile, GRAPEVINE_GATEWAY__WORKERS: workers };
    const { port, adminUrl } = await startGateway(t, folder.path, ['--config', '.'], variables);
    const readiness = async () => {
      const { status, body } = await ask(`${adminUrl}/readyz`);
      return `${status} ${JSON.parse(body).status} ${JSON.parse(body).domainsWithoutCertificate}`;
    };
    assert.equal(await readiness(), '503 uncertified dead.test');
    const { body: metrics } = await ask(`${adminUrl}/metrics`);
    assert.match(metrics, /^grapevine_certificate_state\{domain="dead.test",state="missing".* 1$/m);
    assert.doesNotMatch(metrics, /^grapevine_certificate_seconds_left/m);

    await configure(['dead.test', ...added]);
    await until('only the dead one is left', async () => (await readiness()) === '200 ready dead.test', 120_000);
    for (const servername of [...added, 'B.Test']) {
      const request = get({ host: '127.0.0.1', port, servername, ca: pebble.root, agent: false });
      assert.equal((await once(request, 'response'))[0].resume().statusCode, 204);
    }
  });
}
