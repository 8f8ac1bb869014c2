import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { get } from 'node:http';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { parseApiKeys } from '@grapevine/gateway/identify/api-keys.ts';
import { noRevocations } from '@grapevine/gateway/identify/revocations/revocations.ts';
import { fixedTokenKeys } from '@grapevine/gateway/identify/tokens/fixed-token-keys.fixture.ts';
import { parseKeySet } from '@grapevine/gateway/identify/tokens/key-set.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { gatewayPaths, latestMs } from '@grapevine/shared/contracts/edge/revocation.ts';
import { makeApiKey } from '@grapevine/shared/identity/api-key.ts';
import { IdentityVerifier } from '@grapevine/shared/identity/identity.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { identityKeyOf } from '@grapevine/shared/identity/identity-keys.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { decodeJwt, SignJWT } from 'jose';
import { type TemporaryFolder, temporaryFolder } from '../fixtures/temporary-folder.ts';
import { until } from '../fixtures/until.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { edgePassphrase, hmacKey, type RunningGateway, startRunningGateway } from './support/running-gateway.ts';

type Cell = Awaited<ReturnType<typeof startCell>>;

const resources = new AsyncDisposableStack();
const apiKeys = { eu: makeApiKey(systemRandom), asia: makeApiKey(systemRandom) };
let directory: TemporaryFolder;
let eu: Cell;
let us: Cell;
let shop: Cell;
let gateway: RunningGateway;

const passphraseOf = (name) => `the edge key of the cell ${name} in these tests`;

/** All BFFs of a cell. It responds with its name, which may be cached, and sends `revocations` to the gateway. */
async function startCell(name) {
  const upstream = await startRecordingUpstream();
  resources.defer(() => upstream.stop());
  const edgeKeyFile = `${directory.path}/${name}.key`;
  await writeFile(edgeKeyFile, `${passphraseOf(name)}\n`);
  const revocations = [];
  upstream.respondWith((request, response) => {
    request.resume();
    if (request.url === '/mobile/v1/hang') return;
    if (request.url === '/mobile/v1/events') {
      return void response.writeHead(200, { 'content-type': 'text/event-stream' }).write(': open\n\n');
    }
    const body = request.url === gatewayPaths.follow ? { items: revocations, position: {}, hasMore: false } : { name };
    response.writeHead(200, { 'content-type': 'application/json', 'cache-control': 'public, max-age=600' });
    response.end(JSON.stringify(body));
  });
  const config = { edgeKeyFile, upstreams: { web: [upstream.url], mobile: [upstream.url] } };
  return { ...upstream, revocations, config };
}

async function startGateway(cells, settings = {}) {
  const keys = [{ kty: 'oct', alg: 'HS256', kid: 'hs', k: hmacKey.toString('base64url') }];
  const tokenKeys = fixedTokenKeys(await parseKeySet(JSON.stringify({ keys }), 'the test'));
  const entries = Object.entries(apiKeys).map(([cell, { id, sha256 }]) => {
    return { id, sha256, cell, subject: 'importer', scopes: ['messages:read'] };
  });
  const credentials = {
    tokenKeys,
    issuerKeys: new Map([['acme', tokenKeys]]),
    apiKeys: parseApiKeys(JSON.stringify({ keys: entries }), 'the test'),
    revocations: noRevocations,
    onChange: () => {},
    staleSources: () => ({}),
    stop: async () => {},
  };
  const acme = { issuer: 'https://acme.example', audience: 'grapevine', claims: { scopes: ['scope'] } };
  const all = { cells, auth: { issuers: { acme } }, revocations: { upstreams: ['mobile'] }, ...settings };
  const started = await startRunningGateway(all, undefined, credentials);
  resources.defer(() => started.stop());
  return started;
}

function token(claims) {
  const exp = Math.floor(gateway.clock.wallMs() / 1_000) + 3_600;
  return new SignJWT({ iss: 'grapevine', aud: 'grapevine', sub: 'ada', scope: 'messages:read', exp, ...claims })
    .setProtectedHeader({ alg: 'HS256', kid: 'hs' })
    .sign(hmacKey);
}

/** `caller`: an API key, or the claims of a token. Unlike `fetch`, this can set the host. */
async function open(caller, { path = '/mobile/v1/topics', to = gateway, ...headers } = {}) {
  const credential = typeof caller === 'object' ? await token(caller) : caller;
  const authorization = credential === undefined ? {} : { authorization: `Bearer ${credential}` };
  const request = get(to.url + path, { agent: false, headers: { ...authorization, ...headers } });
  return (await once(request, 'response'))[0];
}

const json = async (...call) => JSON.parse(await text(await open(...call)));

/** Returns the name of the cell that has responded, or the code of the error. */
async function outcome(...call) {
  const { name, code } = await json(...call);
  return name ?? code;
}

before(async () => {
  directory = resources.use(await temporaryFolder());
  [eu, us, shop] = [await startCell('eu'), await startCell('us'), await startCell('shop')];
  const parts = { topics: { path: '/mobile/v1/topics' }, orders: { path: '/shop/orders' } };
  gateway = await startGateway(
    {
      eu: { ...eu.config, hosts: ['eu.example', '*.eu.example'], claimValues: ['tenant-1', '7'] },
      us: { ...us.config, hosts: ['us.example'], issuers: ['acme'] },
    },
    {
      upstreams: { shop: { instances: [shop.url], actsForCaller: true } },
      extraRoutes: [
        { name: 'shop', path: '/shop/**', upstream: 'shop', cache: true, scopes: 'authenticated' },
        { name: 'home', path: '/home', scopes: 'authenticated', compose: parts },
        { name: 'rare', path: '/rare', upstream: 'web', scopes: 'authenticated', rate: { perSecond: 1, burst: 1 } },
      ],
    },
  );
  for (const cell of ['eu', 'us']) await until(cell, async () => (await outcome({ cell })) === cell);
});
after(() => resources.disposeAsync());

test('a claim, an issuer or an API key chooses the cell, also for responses from the cache', async () => {
  const cases = [
    [{ cell: 'eu' }, 'eu'],
    [{ cell: 'us' }, 'us'],
    [{ cell: 'tenant-1' }, 'eu'],
    [{ cell: 7 }, 'eu'],
    [{ iss: 'https://acme.example', cell: 'eu' }, 'us'],
    [apiKeys.eu.key, 'eu'],
  ];
  for (const [caller, cell] of cases) {
    const response = await open(caller);
    assert.deepEqual([JSON.parse(await text(response)).name, response.headers['grapevine-cell']], [cell, cell]);
    assert.match(response.headers['cache-status'], /hit/);
  }
  assert.deepEqual([gateway.web.received, gateway.mobile.received], [[], []]);
});

test('credentials are rejected at the host names of other cells, and if they name no known cell', async () => {
  assert.equal(await outcome({ cell: 'eu' }, { host: 'EU.example.:8443' }), 'eu');
  assert.equal(await outcome({ cell: 'us' }, { host: 'EU.example.:8443' }), 'WRONG_CELL');
  assert.equal(await outcome({ cell: 'us' }, { host: 'a.eu.example' }), 'WRONG_CELL');
  assert.equal(await outcome(apiKeys.eu.key, { host: 'us.example' }), 'WRONG_CELL');
  assert.equal(await outcome({ cell: 'eu' }, { 'grapevine-cell': 'us' }), 'WRONG_CELL');
  assert.equal(await outcome({ cell: 'eu' }, { 'grapevine-cell': 'asia' }), 'UNKNOWN_CELL');
  for (const cell of [undefined, 'asia', 'constructor', ['eu', 'us'], null, {}]) {
    assert.equal(await outcome({ cell }, { host: 'eu.example' }), 'UNKNOWN_CELL');
  }
  assert.equal(await outcome(apiKeys.asia.key), 'UNKNOWN_CELL');
  const upgrade = { path: '/web/graphql', connection: 'upgrade', upgrade: 'websocket', host: 'us.example' };
  assert.equal(await outcome({ cell: 'eu' }, upgrade), 'WRONG_CELL');
  assert.equal(await outcome(undefined, { path: '/console/', host: 'us.example' }), 'us');
});

test('a request that names an unknown cell counts for the rate of its own principal, and no other', async () => {
  const rateLimit = { principal: { perSecond: 1, burst: 1 } };
  const to = await startGateway({ eu: eu.config, us: us.config }, { rateLimit, revocations: { upstreams: [] } });
  const mistaken = () => outcome({ cell: 'us', sub: 'eu/ada' }, { 'grapevine-cell': 'asia', to });
  assert.equal(await mistaken(), 'UNKNOWN_CELL');
  assert.equal(await outcome({ cell: 'eu', sub: 'ada' }, { to }), 'eu');
  await until('it is limited', async () => (await mistaken()) === 'RATE_LIMITED');
});

test('only the BFFs of its cell accept an identity', async () => {
  await outcome({ cell: 'eu' }, { path: '/mobile/v1/identity' });
  const header = eu.received.find(({ url }) => url === '/mobile/v1/identity').headers['grapevine-identity'];
  const verifierOf = (name) =>
    new IdentityVerifier(fixedKey(identityKeyOf(passphraseOf(name), 'edge-identity')), 'bff', gateway.clock);
  assert.equal(verifierOf('eu').verify(header).subject, 'ada');
  assert.throws(() => verifierOf('us').verify(header), { code: 'INTERNAL_AUTH_FAILED' });
});

test('the parts of a composed route stay in the cell, and a shared service learns which it is', async () => {
  for (const cell of ['eu', 'us']) {
    const { data } = await json({ cell }, { path: '/home' });
    assert.deepEqual(data, { topics: { name: cell }, orders: { name: 'shop' } });
    assert.equal(decodeJwt(shop.received.at(-1).headers['grapevine-identity']).cell, cell);
  }
});

test("a service acts in its caller's cell, under the bans of that cell", async () => {
  const identityOf = async (cell) => {
    await json({ cell, sub: 'eve' }, { path: `/shop/of-eve-in-${cell}` });
    return shop.received.at(-1).headers['grapevine-identity'];
  };
  const [inEu, inUs] = [await identityOf('eu'), await identityOf('us')];
  assert.deepEqual([await outcome(inEu), await outcome(inUs)], ['eu', 'us']);
  assert.equal(await outcome(inEu, { 'grapevine-cell': 'us' }), 'WRONG_CELL');
  assert.equal(await outcome(inEu, { host: 'us.example' }), 'WRONG_CELL');
  eu.revocations.push({ kind: 'principal', id: 'eve', expiresMs: latestMs });
  await until('the ban holds', async () => (await outcome(inEu)) === 'REVOKED');
  assert.equal(await outcome(inUs), 'us');
});

test('a ban holds in the cell where it was made, and ends the streams there', async () => {
  const events = { path: '/mobile/v1/events', accept: 'text/event-stream' };
  const [banned, other] = [
    await open({ cell: 'eu', sub: 'bob' }, events),
    await open({ cell: 'us', sub: 'bob' }, events),
  ];
  for (const id of ['bob', 'importer']) eu.revocations.push({ kind: 'principal', id, expiresMs: latestMs });
  await until('the stream has ended', () => banned.resume().complete);
  assert.equal(await outcome({ cell: 'eu', sub: 'bob' }), 'REVOKED');
  assert.equal(await outcome(apiKeys.eu.key), 'REVOKED');
  assert.equal(await outcome({ cell: 'us', sub: 'bob' }), 'us');
  assert.equal(other.complete, false);
  other.destroy();
});

test('the same subject has a rate in each cell', async () => {
  await until('the rate is used up', async () => (await outcome({ cell: 'eu' }, { path: '/rare' })) === 'RATE_LIMITED');
  assert.equal(await outcome({ cell: 'us' }, { path: '/rare' }), 'us');
});

test('logs, metrics and the list for operators name the cell', async () => {
  assert.ok(gateway.logs.some(({ msg, cell, upstream }) => msg === 'request' && cell === 'us' && upstream === us.url));
  const metrics = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
  assert.match(metrics, /^grapevine_gateway_request_seconds_count\{route="mobile",status="2xx",cell="us"\}/m);
  assert.match(metrics, /^grapevine_gateway_breaker_open\{upstream="eu.web",target="[^"]+",cell="eu"\} 0/m);
  assert.match(metrics, /^grapevine_gateway_revocations_state\{state="following",cell="us"\} 1/m);
  const path = '/.well-known/grapevine-cells';
  assert.equal(await outcome({ cell: 'us' }, { path }), 'FORBIDDEN');
  assert.deepEqual(await json({ cell: 'us', scope: 'cluster:read' }, { path }), {
    cell: 'us',
    cells: [
      { name: 'eu', hosts: ['eu.example', '*.eu.example'], status: 'ready' },
      { name: 'us', hosts: ['us.example'], status: 'ready' },
    ],
  });
});

test('a cell that is down from the start leaves the gateway ready, and the default cell in service', async () => {
  const down = await startCell('down');
  down.respondWith((_request, response) => response.writeHead(503).end());
  const to = await startGateway(
    { down: down.config, us: { ...us.config, default: true } },
    { healthCheck: { intervalMs: 100, timeoutMs: 60_000, unhealthyAfter: 1 } },
  );
  const readiness = async () => (await fetch(`${to.adminUrl}/readyz`)).json();
  await until('the cell is unreachable', async () => (await readiness()).cells.down.status === 'unreachable');
  await until('the gateway is ready', async () => (await readiness()).status === 'ready');
  assert.equal(await outcome({ cell: 'down' }, { to }), 'UNAVAILABLE');
  assert.equal(await outcome({}, { to }), 'us');
  assert.equal(await outcome({ cell: 'eu' }, { to }), 'UNKNOWN_CELL');
  assert.equal(await outcome(undefined, { to, path: '/console/' }), 'us');
});

test('a cell that hangs leaves room for the other, and for its operators', async () => {
  const load = { maxInFlight: 4, maxLoopDelayMs: 60_000 };
  const to = await startGateway({ eu: eu.config, us: us.config }, { load, revocations: { upstreams: [] } });
  const headers = { authorization: `Bearer ${await token({ cell: 'eu', scope: 'messages:write' })}` };
  const enough = new AbortController();
  const hang = () => fetch(`${to.url}/mobile/v1/hang`, { method: 'POST', headers, signal: enough.signal });
  const hanging = Promise.allSettled([hang(), hang()]);
  await until('both hang', () => eu.received.filter(({ url }) => url === '/mobile/v1/hang').length === 2);
  assert.equal(await outcome({ cell: 'eu' }, { to }), 'OVERLOADED');
  assert.equal(await outcome({ cell: 'us' }, { to }), 'us');
  assert.equal(await outcome({ cell: 'eu', scope: 'messages:read cluster:read' }, { to }), 'eu');
  enough.abort();
  await hanging;
});

test('no service may act for its callers while one of several cells could sign their identities', async () => {
  const edgeKeyFile = `${directory.path}/adopted.key`;
  await writeFile(edgeKeyFile, edgePassphrase);
  const adopted = { ...eu.config, edgeKeyFile };
  const start = (cells, actsForCaller) =>
    startGateway(cells, {
      upstreams: { shop: { instances: [shop.url], actsForCaller } },
      revocations: { upstreams: [] },
    });
  const refusal = { code: 'CONFIG_INVALID', message: /the cell eu has the same passphrase.* shop has actsForCaller/ };
  await assert.rejects(start({ eu: adopted, us: us.config }, true), refusal);
  await start({ eu: adopted, us: us.config }, false);
  await start({ eu: adopted }, true);
});

test('a running gateway refuses a key file that gets the passphrase of another cell, or its own', async () => {
  const edgeKeyFile = `${directory.path}/rotated.key`;
  await writeFile(edgeKeyFile, passphraseOf('rotated'));
  const to = await startGateway(
    { eu: eu.config, us: { ...us.config, edgeKeyFile } },
    { upstreams: { shop: { instances: [shop.url], actsForCaller: true } }, revocations: { upstreams: [] } },
  );
  for (const [passphrase, logged] of [
    [passphraseOf('eu'), /the cell eu has the same passphrase.*previous content still applies/],
    [edgePassphrase, /the cell us has the same passphrase.*previous content still applies/],
    [passphraseOf('new'), /reloaded the key file/],
  ]) {
    await writeFile(edgeKeyFile, passphrase);
    await until(String(logged), () => to.logs.some((line) => logged.test(JSON.stringify(line))), 15_000);
  }
});

test('cells that could be mixed up are rejected', async () => {
  const problemsOf = (gateway) => configSchema.safeParse({ gateway }).error?.issues.map(({ message }) => message);
  const withBoth = (both) => problemsOf({ cells: { eu: { ...eu.config, ...both }, us: { ...us.config, ...both } } });
  assert.equal(withBoth({}), undefined);
  assert.match(withBoth({ hosts: ['a.example'] }).join(), /the cell eu has a.example too/);
  assert.match(withBoth({ claimValues: ['us'] }).join(), /the cell eu has us too/);
  assert.match(withBoth({ default: true }).join(), /the cell eu has default: true too/);
  assert.match(withBoth({ issuers: ['acme'] }).join(), /there is no issuer acme/);
  const cells = { eu: { ...eu.config, upstreams: { ...eu.config.upstreams, shop: [shop.url] } }, us: us.config };
  const extraRoutes = [{ name: 'shop', path: '/shop', upstream: 'shop', scopes: 'public' }];
  assert.deepEqual(problemsOf({ cells, extraRoutes }), ['a route needs the upstream shop, and this cell has none']);
});

test('a public route uses a cell that has its upstream, even if that fails its checks', async () => {
  const blog = { instances: [shop.url], healthCheck: { grpc: '' } };
  const cells = { eu: eu.config, us: { ...us.config, upstreams: { ...us.config.upstreams, blog } } };
  const to = await startGateway(cells, {
    extraRoutes: [{ name: 'blog', path: '/blog', upstream: 'blog', optional: true, scopes: 'public' }],
    healthCheck: { intervalMs: 100, unhealthyAfter: 1 },
  });
  await until('it is unhealthy', async () => {
    const { upstreams } = await (await fetch(`${to.adminUrl}/upstreams`)).json();
    return !upstreams.find(({ name }) => name === 'us.blog').instances[0].healthy;
  });
  assert.equal(await outcome(undefined, { path: '/blog', to }), 'shop');
});
