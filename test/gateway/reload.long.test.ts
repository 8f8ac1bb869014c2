import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { Agent, request as httpRequest } from 'node:http';
import { connect } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { apiKeyHash } from '@grapevine/shared/identity/api-key.ts';
import { SignJWT } from 'jose';
import { CookieJar } from '../fixtures/cookie-jar.ts';
import { initWith, openWaiting } from '../fixtures/graphql-socket.ts';
import { startOpenIdProvider } from '../fixtures/servers/openid-provider.ts';
import { until } from '../fixtures/until.ts';
import { echoWebSocket } from './support/echo-websockets.ts';
import { type GatewayProcess, readyPorts, startWorkers, workerPids } from './support/gateway-process.ts';
import { type RecordingUpstream, startRecordingUpstream } from './support/recording-upstream.ts';
import { signWithHmac } from './support/running-gateway.ts';

/** Processes start and file changes are noticed in these tests, also on busy machines. */
const patientMs = 180_000;

const directory = mkdtempSync(join(tmpdir(), 'grapevine-gateway-reload-'));
after(() => rmSync(directory, { recursive: true }));
const file = join(directory, 'grapevine.yaml');

let upstreams: readonly [RecordingUpstream, RecordingUpstream];
let gateway: GatewayProcess;
let ports: { readonly http: number; readonly admin: number };
let authorization: string;

/** The gateway's section that sends `/web` to one upstream, with `more` options. */
function section(upstream: RecordingUpstream, more = ''): string {
  return `gateway:\n  upstreams: {web: ['${upstream.url}']}\n${more}`;
}

/** Replaces the file atomically, as editors and orchestrators do. */
function replace(text: string): void {
  writeFileSync(`${file}.new`, text);
  renameSync(`${file}.new`, file);
}

async function start(workers: number, more = '', environment = {}): Promise<void> {
  writeFileSync(file, section(upstreams[0], more));
  gateway = await startWorkers(workers, environment, ['--config', file]);
  ports = await readyPorts(gateway);
}

async function stop(): Promise<void> {
  gateway.child.kill('SIGKILL');
  await gateway.exit;
}

before(async () => {
  upstreams = [await startRecordingUpstream(), await startRecordingUpstream()];
  for (const [index, upstream] of upstreams.entries()) {
    upstream.respondWith((request, response) => {
      if (request.url !== '/web/events') {
        response.end(String(index));
        return;
      }
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write(`data: ${index}\n\n`);
    });
    upstream.upgradeWith(echoWebSocket);
  }
  authorization = `Bearer ${await signWithHmac('alice')}`;
});
after(() => Promise.all(upstreams.map((upstream) => upstream.stop())));

interface Status {
  readonly version: number;
  readonly applied: readonly { readonly path: string }[];
  readonly waitingForRestart: readonly { readonly path: string }[];
  readonly refused?: { readonly problems: readonly { readonly place: string; readonly message: string }[] };
}

async function status(): Promise<Status> {
  return (await (await fetch(`http://127.0.0.1:${ports.admin}/config`)).json()) as Status;
}

function reload(): Promise<Response> {
  return fetch(`http://127.0.0.1:${ports.admin}/reload`, { method: 'POST' });
}

/** Returns which upstream responds now, over the connection of `agent`. */
function ask(agent?: Agent): Promise<string> {
  return new Promise((resolve, reject) => {
    const options = { headers: { authorization }, ...(agent === undefined ? {} : { agent }) };
    const outgoing = httpRequest(`http://127.0.0.1:${ports.http}/web/x`, options, (response) => {
      let body = '';
      response.on('data', (chunk) => {
        body += String(chunk);
      });
      response.once('end', () =>
        resolve(response.statusCode === 200 ? body : `status ${response.statusCode}: ${body}`),
      );
      response.once('error', reject);
    });
    outgoing.once('error', reject);
    outgoing.end();
  });
}

/** One gateway for all tests of a `describe`. Each test starts with the first upstream. */
function share(workers: number): void {
  before(() => start(workers));
  after(stop);
  beforeEach(async () => {
    replace(section(upstreams[0]));
    assert.equal((await reload()).status, 200);
  });
}

/** Applies to a single process and to workers alike. */
function testChanges(): void {
  test('a WebSocket that waits for its connectionParams continues with the new configuration', async (t) => {
    const socket = await openWaiting(t, `http://127.0.0.1:${ports.http}`);
    replace(section(upstreams[1]));
    assert.equal((await reload()).status, 200);
    const socketsAt = () => upstreams.map(({ upgrades }) => upgrades.length);
    const [atOld, atNew] = socketsAt();
    socket.send(initWith({ authorization }));
    const [outcome] = await Promise.race([socket.closed, once(socket, 'message')]);
    // The reload can take longer than a socket may wait.
    assert.deepEqual(socketsAt(), [atOld, outcome === 4408 ? atNew : atNew + 1]);
  });

  test('an issuer can be added and removed', async () => {
    const secret = Buffer.alloc(32, 1);
    const jwksFile = join(directory, 'partner.json');
    writeFileSync(
      jwksFile,
      JSON.stringify({ keys: [{ kty: 'oct', alg: 'HS256', kid: 'k', k: secret.toString('base64url') }] }),
    );
    const jwt = new SignJWT({ iss: 'partner', aud: 'chat', sub: 'ada' }).setExpirationTime('1 hour');
    const headers = {
      authorization: `Bearer ${await jwt.setProtectedHeader({ alg: 'HS256', kid: 'k' }).sign(secret)}`,
    };
    const statusWith = async (issuers: object): Promise<number> => {
      replace(section(upstreams[0], `  auth: ${JSON.stringify({ issuers })}\n`));
      assert.equal((await reload()).status, 200);
      return (await fetch(`http://127.0.0.1:${ports.http}/web/x`, { headers })).status;
    };
    const partner = { issuer: 'partner', audience: 'chat', jwksFile, claims: { everyone: ['messages:read:{sub}'] } };
    assert.equal(await statusWith({ partner }), 200);
    assert.equal(await statusWith({}), 401);
  });

  test('twenty changes under load: no request, event stream or WebSocket fails', async () => {
    const { version } = await status();
    const events = await fetch(`http://127.0.0.1:${ports.http}/web/events`, { headers: { authorization } });
    // Node's WebSocket accepts headers, but its type is that of the browser's.
    const options = { headers: { authorization } } as unknown as string[];
    const socket = new WebSocket(`ws://127.0.0.1:${ports.http}/web/graphql`, options);
    await once(socket, 'open');
    let ended = false;
    socket.addEventListener('close', () => {
      ended = true;
    });

    let stopped = false;
    const found = new Map<string, number>();
    const agents = Array.from({ length: 4 }, () => new Agent({ keepAlive: true, maxSockets: 1 }));
    const load = agents.map(async (agent) => {
      while (!stopped) {
        const outcome = await ask(agent).catch((error: unknown) => String(error));
        found.set(outcome, (found.get(outcome) ?? 0) + 1);
        await delay(2);
      }
    });
    for (let change = 1; change <= 20; change++) {
      replace(section(upstreams[change % 2 === 1 ? 1 : 0], `  maxBodyBytes: ${2_000 + change}\n`));
      const response = await reload();
      assert.equal(response.status, 200, await response.text());
    }
    assert.ok((await status()).version >= version + 20);
    stopped = true;
    await Promise.all(load);
    assert.deepEqual([...found.keys()].sort(), ['0', '1'], JSON.stringify([...found]));

    const echoed = once(socket, 'message') as Promise<[MessageEvent]>;
    socket.send('still here');
    assert.equal((await echoed)[0].data, 'still here');
    assert.equal(ended, false);
    socket.close();
    const reader = events.body?.getReader() ?? assert.fail();
    assert.equal(Buffer.from((await reader.read()).value ?? []).toString(), 'data: 0\n\n');
    await reader.cancel();
    // The first upstream is used again, and no request went to an address without a server.
    assert.equal(await ask(), '0');
  });

  test('an invalid file is rejected with all its problems, and the configuration stays', async () => {
    const before = await status();
    replace(`${section(upstreams[1])}  maxBodyBytes: lots\n  prot: 1\nlgo: {}\n`);
    const response = await reload();
    assert.equal(response.status, 422);
    const problem = (await response.json()) as { code: string; problems: { place: string }[] };
    assert.equal(problem.code, 'RELOAD_REFUSED');
    const places = problem.problems.map(({ place }) => place.slice(file.length)).sort();
    assert.deepEqual(places, [':3:3', ':4:3', ':5:1']);
    replace('\u0000\u0001 [rubbish');
    assert.equal((await reload()).status, 422);
    assert.equal(await ask(), '0');
    const { version, refused } = await status();
    assert.equal(version, before.version);
    assert.ok((refused?.problems.length ?? 0) > 0);
    const metrics = await (await fetch(`http://127.0.0.1:${ports.admin}/metrics`)).text();
    assert.match(metrics, /^grapevine_gateway_config_refused(\{[^}]*\})? 1$/m);
    assert.match(metrics, new RegExp(`^grapevine_gateway_config_version(\\{[^}]*\\})? ${version}$`, 'm'));

    replace(section(upstreams[1]));
    assert.equal((await reload()).status, 200);
    assert.equal(await ask(), '1');
    assert.equal((await status()).refused, undefined);
  });

  test('a configuration with an unusable file is applied nowhere', async () => {
    replace(section(upstreams[1], '  auth: {apiKeysFile: /absent/keys.json}\n'));
    const response = await reload();
    assert.equal(response.status, 422);
    assert.match(await response.text(), /\/absent\/keys\.json/);
    for (let count = 0; count < 4; count++) assert.equal(await ask(new Agent()), '0');
  });
}

describe('with one process', () => {
  share(1);

  // This test must change the file first: the late notice of an earlier change would look like a second one.
  test('a changed file and SIGHUP are noticed; options that need a restart are reported', async () => {
    const { version } = await status();
    replace(section(upstreams[1], '  port: 1\n  drainMs: 9\nlog: {level: debug}\n'));
    await until('the file is read again', async () => (await status()).version === version + 1, patientMs);
    assert.equal(await ask(), '1');
    const { applied, waitingForRestart } = await status();
    assert.deepEqual(
      applied.map(({ path }) => path),
      ['gateway.upstreams.web'],
    );
    // The environment sets the port, and has priority over the file.
    assert.deepEqual(waitingForRestart.map(({ path }) => path).sort(), ['gateway.drainMs', 'log.level']);

    replace(section(upstreams[0], '  drainMs: 9\n'));
    gateway.child.kill('SIGHUP');
    await until('the file is read again', async () => (await status()).version === version + 2, patientMs);
    assert.equal(await ask(), '0');
  });

  testChanges();

  test('purged responses do not return with an earlier configuration that a stream has kept', async () => {
    const route = { name: 'own', path: '/own/**', upstream: 'own', scopes: 'public', cache: true };
    const own = await startRecordingUpstream();
    const use = async (maxEntries: number): Promise<void> => {
      const all = { web: [upstreams[0].url], own: [own.url] };
      replace(JSON.stringify({ gateway: { upstreams: all, extraRoutes: [route], cache: { maxEntries } } }));
      assert.equal((await reload()).status, 200);
    };
    const pageAfter = async (body: string): Promise<string> => {
      own.respondWith(
        (_request, response) => void response.writeHead(200, { 'cache-control': 'max-age=600' }).end(body),
      );
      return (await fetch(`http://127.0.0.1:${ports.http}/own/page`)).text();
    };
    await use(100);
    const events = await fetch(`http://127.0.0.1:${ports.http}/web/events`, { headers: { authorization } });
    await pageAfter('old');
    await use(200);
    await fetch(`http://127.0.0.1:${ports.admin}/cache/purge?all=true`, { method: 'POST' });
    await use(100);
    const page = await pageAfter('new');
    await events.body?.cancel();
    replace(section(upstreams[0], '  extraRoutes: []\n'));
    assert.equal((await reload()).status, 200);
    await own.stop();
    assert.equal(page, 'new');
  });

  test('web pages cannot trigger a reload', async () => {
    const headers = { origin: 'https://evil.example' };
    const response = await fetch(`http://127.0.0.1:${ports.admin}/reload`, { method: 'POST', headers });
    assert.equal(response.status, 403);
  });
});

describe('with protections that a reload cannot remove', () => {
  const maxConnections = 20;
  const limit = `  maxConnectionsPerAddress: ${maxConnections}\n`;
  const options = { auth: {}, ipAccess: {} };
  before(() => start(1, limit));
  after(stop);

  /** Adds options to those of the earlier calls. */
  async function add(name: keyof typeof options, more: object): Promise<void> {
    Object.assign(options[name], more);
    const lines = Object.entries(options).map(([key, value]) => `  ${key}: ${JSON.stringify(value)}\n`);
    replace(section(upstreams[0], limit + lines.join('')));
    const response = await reload();
    assert.equal(response.status, 200, await response.text());
  }
  const get = (token: string, path = '/web/x'): Promise<Response> =>
    fetch(`http://127.0.0.1:${ports.http}${path}`, { headers: { authorization: `Bearer ${token}` } });

  test('the keys of an issuer that is down outlast a change of auth', async (t) => {
    const { publicKey, privateKey } = generateKeyPairSync('ed25519');
    const issuer = await startRecordingUpstream();
    t.after(() => issuer.stop());
    const keys = [{ ...publicKey.export({ format: 'jwk' }), kid: 'u' }];
    issuer.respondWith((_request, response) => void response.end(JSON.stringify({ keys })));
    await add('auth', { jwksUrl: issuer.url });
    const claims = { iss: 'grapevine', aud: 'grapevine', sub: 'ada', exp: 4e9, scope: 'messages:read' };
    const token = await new SignJWT(claims).setProtectedHeader({ alg: 'EdDSA', kid: 'u' }).sign(privateKey);
    issuer.respondWith((_request, response) => void response.writeHead(503).end());
    for (const change of [{ cacheEntries: 77 }, { jwksRefreshMs: 77_000 }]) {
      await add('auth', change);
      assert.equal((await get(token)).status, 200);
    }
    await add('auth', { jwksUrl: `${issuer.url}/other` });
    assert.equal((await get(token)).status, 503);
  });

  test('a revocation file that is added ends the open streams that it names, also later', async () => {
    const ended: string[] = [];
    for (const subject of ['mallory', 'eve']) {
      const stream = await get(await signWithHmac(subject), '/web/events');
      stream.text().then(
        () => ended.push(subject),
        () => {},
      );
    }
    const revocationsFile = join(directory, 'revoked.json');
    writeFileSync(revocationsFile, '{"subjects":["mallory"]}');
    await add('auth', { revocationsFile });
    await until('the first stream has ended', () => ended.length > 0);
    assert.deepEqual(ended, ['mallory']);
    writeFileSync(revocationsFile, '{"subjects":["mallory","eve"]}');
    await until('the second stream has ended', () => ended.length === 2);
  });

  test('a stream ends when its API key is removed, also if a reload has moved the file of keys', async () => {
    const id = '0123456789abcdef';
    const apiKey = `gvk_${id}_${'s'.repeat(43)}`;
    const sha256 = Buffer.from(apiKeyHash(apiKey)).toString('hex');
    const keys = [{ id, sha256, subject: 'importer', scopes: ['messages:read'] }];
    const [first, second] = [join(directory, 'keys.json'), join(directory, 'moved-keys.json')];
    for (const path of [first, second]) writeFileSync(path, JSON.stringify({ keys }));
    await add('auth', { apiKeysFile: first });
    const stream = await get(apiKey, '/web/events');
    assert.equal(stream.status, 200);
    let hasEnded = false;
    void stream.text().then(() => (hasEnded = true));
    await add('auth', { apiKeysFile: second });
    assert.equal((await get(apiKey)).status, 200);
    assert.equal(hasEnded, false);
    writeFileSync(second, '{"keys":[]}');
    await until('the stream has ended', () => hasEnded);
  });

  test('a change of auth does not interrupt the rotation of the key of sessions', async () => {
    const publicUrl = 'https://chat.example.org';
    await using provider = await startOpenIdProvider(publicUrl);
    const { signIn } = provider;
    const claims = { everyone: ['messages:read:{sub}'] };
    await add('auth', { issuers: { id: { issuer: provider.url, audience: 'api', claims } }, signIn });
    const url = `http://127.0.0.1:${ports.http}`;
    const jar = new CookieJar(url, publicUrl);
    assert.equal((await jar.signIn('ada')).status, 303);
    writeFileSync(signIn.keyFile, 'another passphrase of more than thirty-two characters');
    await until('the file is read again', () => gateway.output().includes('keys that open'), patientMs);
    await add('auth', { cacheEntries: 78 });
    const headers = { 'grapevine-session': 'any', cookie: jar.header };
    assert.equal((await fetch(`${url}/auth/user`, { headers })).status, 200);
  });

  test('a proxy that becomes trusted may exceed maxConnectionsPerAddress', async (t) => {
    await add('ipAccess', { trustedProxies: ['127.0.0.1'] });
    for (let count = 0; count <= maxConnections; count++) {
      const socket = connect(ports.http, '127.0.0.1');
      t.after(() => socket.destroy());
      socket.write('GET /healthz HTTP/1.1\r\nhost: localhost\r\n\r\n');
      const [data] = await Promise.race([once(socket, 'data'), once(socket, 'close')]);
      assert.match(String(data), /^HTTP/);
    }
  });
});

describe('with two workers', () => {
  share(2);
  testChanges();

  test('a worker that starts while the file is invalid uses the current configuration', async () => {
    replace(section(upstreams[1]));
    assert.equal((await reload()).status, 200);
    replace('rubbish');
    const [victim = 0, survivor = 0] = workerPids(gateway);
    process.kill(victim, 'SIGKILL');
    await until(
      'there is another',
      () => workerPids(gateway).some((pid) => pid !== victim && pid !== survivor),
      patientMs,
    );
    process.kill(survivor, 'SIGKILL');
    await until('the new one answers', async () => (await ask(new Agent()).catch(() => '')) === '1', patientMs);
  });
});

test('an instance that was removed, and still serves a stream, is no substitute for the last one', async (t) => {
  await start(1, '  healthCheck: {timeoutMs: 60000}\n', { GRAPEVINE_GATEWAY__HEALTH_CHECK__INTERVAL_MS: '100' });
  t.after(stop);
  const stream = await fetch(`http://127.0.0.1:${ports.http}/web/events`, { headers: { authorization } });
  stream.text().catch(() => {});
  const last = await startRecordingUpstream();
  t.after(() => last.stop());
  last.respondWith(({ url }, response) => response.writeHead(url === '/readyz' ? 500 : 200).end('last'));
  replace(section(last, '  healthCheck: {timeoutMs: 60000}\n'));
  assert.equal((await reload()).status, 200);
  const { breaker } = await until('it fails its checks', async () => {
    const shown = await (await fetch(`http://127.0.0.1:${ports.admin}/upstreams`)).json();
    return shown.upstreams.find(({ name }) => name === 'web').instances.find(({ state }) => state === 'unhealthy');
  });
  assert.deepEqual([await ask(), breaker], ['last', 'closed']);
});
