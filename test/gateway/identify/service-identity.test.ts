/** The identity that the operator's own services get, and its check by `grapevine/server`. */
import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { publicIdentityKeys, ServiceIdentitySigner } from '@grapevine/gateway/identify/service-identity.ts';
import { allUpstreams } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { serviceIdentity } from '@grapevine/shared/contracts/edge/service-identity.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { identityVerifier } from '@grapevine/shared/server-library/identity-verifier.ts';
import { decodeProtectedHeader } from 'jose';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { until } from '../../fixtures/until.ts';
import { type RecordingUpstream, startRecordingUpstream } from '../support/recording-upstream.ts';
import { edgeKeys, type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const ada = { subject: 'ada', scopes: [] };
let shop: RecordingUpstream;
let gateway: RunningGateway;

before(async () => {
  shop = await startRecordingUpstream();
  gateway = await startRunningGateway({
    upstreams: { shop: [shop.url] },
    extraRoutes: [{ name: 'shop', path: '/shop/**', upstream: 'shop', scopes: 'authenticated' }],
    healthCheck: { intervalMs: 1_000 },
  });
  // Services compare the expiry with the real time.
  gateway.clock.advance(Date.now() - gateway.clock.wallMs());
});
after(() => Promise.all([gateway.stop(), shop.stop()]));

/** Returns the identity header with which a request for `path` reaches `upstream`. */
async function headerAt(upstream: RecordingUpstream, path: string): Promise<string> {
  upstream.respondWith(({ headers }, response) => response.end(headers['grapevine-identity']));
  const token = await gateway.token({ subject: 'auth0|1', scope: 'orders:read messages:read:news' });
  return (await gateway.fetch(path, { headers: { authorization: `Bearer ${token}` } })).text();
}

function verify(header: string | undefined, upstream = 'shop', url = gateway.url): Promise<unknown> {
  return identityVerifier({ gateway: url, upstream })({ headers: { 'grapevine-identity': header } });
}

test('a service verifies its caller without a secret', async () => {
  const header = await headerAt(shop, '/shop/orders');
  const expected = { subject: 'auth0|1', scopes: ['messages:read:news', 'orders:read'] };
  assert.deepEqual(await verify(header), expected);
  const identify = identityVerifier({ gateway: gateway.url, upstream: 'shop' });
  assert.deepEqual(await identify({ headers: new Headers({ 'grapevine-identity': header }) }), expected);
  const { keys } = await (await fetch(`${gateway.url}/.well-known/grapevine-identity-keys`)).json();
  assert.deepEqual(keys.flatMap(Object.keys).sort(), ['alg', 'crv', 'kid', 'kty', 'use', 'x']);
});

test('its identity is valid neither at another service, nor at a BFF, nor at the gateway', async () => {
  const header = await headerAt(shop, '/shop/orders');
  await assert.rejects(verify(header, 'billing'), { status: 401, message: /for the upstream shop, expected billing/ });
  assert.throws(() => gateway.identities.verify(header), { code: 'UNAUTHENTICATED' });
  assert.equal((await gateway.fetch('/shop/orders', { headers: { authorization: `Bearer ${header}` } })).status, 401);
  assert.throws(() => identityVerifier({ gateway: gateway.url }), /Expected the option upstream/);
});

test('only the health checks of BFFs have an identity', async () => {
  const checkAt = (upstream: RecordingUpstream) =>
    until(() => upstream.received.find(({ headers }) => headers['user-agent'] === 'grapevine-gateway'));
  assert.equal((await checkAt(shop)).headers['grapevine-identity'], undefined);
  assert.equal(
    gateway.identities.verify((await checkAt(gateway.web)).headers['grapevine-identity']).subject,
    'gateway',
  );
});

test('missing, altered, foreign and expired identities are rejected with the reason', async () => {
  const signed = (keys = edgeKeys, upstream = 'shop', ageMs = 0): string =>
    new ServiceIdentitySigner(keys, upstream, new ManualClock(Date.now() - ageMs)).sign(ada);
  const forBilling = signed(edgeKeys, 'billing').split('.');
  const deepHeader = `{"alg":"${serviceIdentity.algorithm}","a":${'['.repeat(5_000)}${']'.repeat(5_000)}}`;
  const rejections: [header: string | undefined, message: RegExp][] = [
    [undefined, /bypassed the gateway/],
    ['nonsense', /has not signed it/],
    [forBilling.with(0, Buffer.from(deepHeader).toString('base64url')).join('.'), /has not signed it/],
    [await gateway.token(), /has not signed it/],
    [forBilling.with(1, signed().split('.')[1]).join('.'), /has not signed it/],
    [signed(fixedKey(new Uint8Array(32))), /has not signed it/],
    [signed(edgeKeys, 'shop', 61_000), /has expired/],
    [await headerAt(gateway.web, '/web/graphql'), /set gateway\.bffs/],
  ];
  for (const [header, message] of rejections) {
    await assert.rejects(verify(header), { name: 'IdentityError', code: 'UNAUTHENTICATED', status: 401, message });
  }
});

test('a service that cannot fetch the keys reports 503', async () => {
  const nowhere = `http://127.0.0.1:${await lastingPort()}`;
  await assert.rejects(verify(await headerAt(shop, '/shop/orders'), 'shop', nowhere), {
    code: 'UNAVAILABLE',
    status: 503,
  });
});

test('a signature is reused for ten seconds, or until the next published key signs', () => {
  const [first, next] = [new Uint8Array(32).fill(1), new Uint8Array(32).fill(2)];
  const keys = { signing: first, verifying: [first, next] };
  const clock = new ManualClock();
  const signer = new ServiceIdentitySigner(keys, 'shop', clock);
  const header = signer.sign(ada);
  clock.advance(9_999);
  assert.equal(signer.sign(ada), header);
  clock.advance(1);
  assert.notEqual(signer.sign(ada), header);
  keys.signing = next;
  const used = [header, signer.sign(ada)].map((one) => decodeProtectedHeader(one).kid);
  assert.deepEqual(
    used,
    publicIdentityKeys(keys).keys.map(({ kid }) => kid),
  );
});

test('the upstreams of gateway.routes stay BFFs, unless gateway.bffs leaves them out', () => {
  const upstreams = { canary: [shop.url], shop: [shop.url] };
  const routes = [{ name: 'canary', path: '/**', upstream: 'canary', scopes: 'public' }];
  const own = (more: object): readonly string[] =>
    allUpstreams(configSchema.parse({ gateway: { upstreams, ...more } }).gateway).flatMap(({ name, isBff }) =>
      isBff ? [] : [name],
    );
  assert.deepEqual(own({}), ['canary', 'shop']);
  assert.deepEqual(own({ routes }), ['shop']);
  assert.deepEqual(own({ routes, bffs: ['web', 'mobile'] }), ['canary', 'shop']);
  assert.throws(() => own({ bffs: ['wbe'] }), /there is no upstream wbe/);
});
