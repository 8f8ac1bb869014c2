/** The threats of decision 77: what a service with `actsForCaller` can do with an identity, and what it cannot. */
import assert from 'node:assert/strict';
import { generateKeyPairSync } from 'node:crypto';
import { after, before, beforeEach, test } from 'node:test';
import { parseApiKeys } from '@grapevine/gateway/identify/api-keys.ts';
import { parseRevocations } from '@grapevine/gateway/identify/revocations/revocations.ts';
import { ServiceIdentitySigner } from '@grapevine/gateway/identify/service-identity.ts';
import { fixedTokenKeys } from '@grapevine/gateway/identify/tokens/fixed-token-keys.fixture.ts';
import { parseKeySet } from '@grapevine/gateway/identify/tokens/key-set.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { apiKeyHash } from '@grapevine/shared/identity/api-key.ts';
import { fixedKey } from '@grapevine/shared/identity/identity-keys.fixture.ts';
import { decodeJwt } from 'jose';
import { type RecordingUpstream, startRecordingUpstream } from '../support/recording-upstream.ts';
import { edgeKeys, type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const { privateKey, publicKey } = generateKeyPairSync('ed25519');
const apiKey = `gvk_0123456789abcdef_${'s'.repeat(43)}`;
const keyEntry = {
  id: '0123456789abcdef',
  sha256: Buffer.from(apiKeyHash(apiKey)).toString('hex'),
  subject: 'importer',
  scopes: ['messages:read'],
  rate: { perSecond: 1, burst: 20 },
};
const revoking = (lists) => parseRevocations(JSON.stringify(lists), 'the test');
const nothing = async () => {};
const credentials = { name: 'test', reload: nothing, onChange: nothing, staleSources: () => ({}), stop: nothing };
let revocations = revoking({});
let service: RecordingUpstream;
let gateway: RunningGateway;

before(async () => {
  const keys = [{ ...publicKey.export({ format: 'jwk' }), alg: 'EdDSA', kid: 'ed' }];
  credentials.tokenKeys = fixedTokenKeys(await parseKeySet(JSON.stringify({ keys }), 'the test'));
  credentials.revocations = { covers: (credential) => revocations.covers(credential) };
  service = await startRecordingUpstream();
  service.respondWith(({ headers }, response) => response.end(headers['grapevine-identity']));
  const routeTo = (name) => ({ name, path: `/${name}`, upstream: name, scopes: 'authenticated' });
  const acting = { instances: [service.url], actsForCaller: true };
  const settings = {
    upstreams: { shop: acting, billing: acting, blog: [service.url] },
    extraRoutes: [
      ...['shop', 'billing', 'blog'].map(routeTo),
      { ...routeTo('mobile'), name: 'alias', path: '/alias' },
      { name: 'screen', path: '/screen', scopes: 'authenticated', compose: { shop: { path: '/shop' } } },
    ],
  };
  gateway = await startRunningGateway(settings, undefined, credentials);
});
beforeEach(() => {
  credentials.apiKeys = parseApiKeys(JSON.stringify({ keys: [keyEntry] }), 'the test');
  revocations = revoking({});
});
after(() => Promise.all([gateway.stop(), service.stop()]));

const tokenWith = (options) => gateway.token({ key: privateKey, scope: 'messages:read:a:* orders:read', ...options });
const send = (path, bearer) => gateway.fetch(path, { headers: { authorization: `Bearer ${bearer}` } });
const identityFor = async (bearer, upstream = 'shop') => (await send(`/${upstream}`, bearer)).text();

/** Returns `accepted`, or the code and the message of the refusal. */
async function verdictOn(identity, path = '/mobile/v1/sync') {
  const response = await send(path, identity);
  if (response.ok) return response.text().then(() => 'accepted');
  const { code, detail } = await response.json();
  return `${code}: ${detail}`;
}

test('a BFF gets the principal and the scopes of the caller, and routes require them', async () => {
  const token = await tokenWith({ subject: 'ada' });
  const identity = await identityFor(token);
  assert.equal(await verdictOn(identity), 'accepted');
  const { headers } = gateway.mobile.received.at(-1);
  assert.deepEqual(gateway.identities.verify(headers['grapevine-identity']), {
    subject: 'ada',
    scopes: ['messages:read:a:*'],
  });
  assert.equal(headers.authorization, undefined);
  assert.match(await verdictOn(identity, '/mobile/v1/cluster/consistency'), /^FORBIDDEN/);
  assert.ok(!JSON.stringify(decodeJwt(identity)).includes(token.split('.')[2]));
});

test('the identity of a caller with the longest scopes fits into a request', async () => {
  const scopes = Array.from({ length: 100 }, (_, i) => `messages:read:${String(i).padStart(65, 'a')}`);
  const token = await tokenWith({ subject: 'é'.repeat(256), scope: scopes.join(' ') });
  assert.equal(await verdictOn(await identityFor(token)), 'accepted');
  const { headers } = gateway.mobile.received.at(-1);
  assert.deepEqual(gateway.identities.verify(headers['grapevine-identity']).scopes, scopes.toSorted());
});

test('it cannot be passed on, so it cannot be renewed', async () => {
  const identity = await identityFor(await tokenWith());
  for (const path of ['/shop', '/billing', '/blog', '/alias', '/screen']) {
    assert.match(await verdictOn(identity, path), /^UNAUTHENTICATED: .* only on the built-in routes/, path);
  }
});

test('identities of other upstreams, altered ones and those of another key are rejected', async () => {
  const token = await tokenWith();
  assert.match(await verdictOn(await identityFor(token, 'blog')), /blog does not have the option actsForCaller/);
  const caller = { subject: 'ada', scopes: ['messages:read'] };
  const signed = (keys, upstream, identity = caller) =>
    new ServiceIdentitySigner(keys, upstream, gateway.clock).sign(identity, { revocable: {}, expiresMs: Infinity });
  assert.equal(await verdictOn(signed(edgeKeys, 'shop')), 'accepted');
  // As if a reload had removed the option, or the cells, since.
  assert.match(await verdictOn(signed(edgeKeys, 'blog')), /blog does not have the option actsForCaller/);
  assert.match(await verdictOn(signed(edgeKeys, 'shop', { ...caller, cell: 'eu' })), /the cells have changed/);
  const [header, , signature] = (await identityFor(token)).split('.');
  const altered = [header, signed(edgeKeys, 'shop').split('.')[1], signature].join('.');
  for (const identity of [altered, header, `${header}..`, signed(fixedKey(new Uint8Array(32)), 'shop')]) {
    assert.match(await verdictOn(identity), /^UNAUTHENTICATED: .* has not signed it/);
  }
});

test("it expires after 30 s, or with the caller's token, and its streams end", async () => {
  const lasting = await identityFor(await tokenWith({ subject: 'lasting' }));
  // With the tolerance for clocks, this token has 10 s left.
  const brief = await identityFor(await tokenWith({ subject: 'brief', expiresIn: -20 }));
  gateway.web.respondWith((_request, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  });
  const stream = await send('/web/graphql', lasting);
  assert.deepEqual([await verdictOn(lasting), await verdictOn(brief)], ['accepted', 'accepted']);
  gateway.clock.advance(10_000);
  assert.equal(await verdictOn(lasting), 'accepted');
  assert.match(await verdictOn(brief), /it has expired/);
  gateway.clock.advance(20_000);
  assert.match(await verdictOn(lasting), /it has expired/);
  assert.match(await stream.text(), /^data: 1\n\n/);
});

test('it ends when its token, its principal or its API key is revoked, or the key is removed', async () => {
  const ofToken = await identityFor(await tokenWith({ subject: 'eve', tokenId: 'leaked' }));
  const ofKey = await identityFor(apiKey);
  const cases = [
    [ofToken, { tokens: ['leaked'] }],
    [ofToken, { subjects: ['eve'] }],
    [ofKey, { apiKeys: [keyEntry.id] }],
  ];
  for (const [identity, lists] of cases) {
    revocations = revoking({});
    assert.equal(await verdictOn(identity), 'accepted');
    revocations = revoking(lists);
    assert.match(await verdictOn(identity), /^REVOKED/);
  }
  revocations = revoking({});
  credentials.apiKeys = new Map();
  assert.match(await verdictOn(ofKey), /API key was removed/);
});

test("its calls use up the rate of the caller's API key", async () => {
  const identity = await identityFor(apiKey);
  const verdicts = await Promise.all(Array.from({ length: 100 }, () => verdictOn(identity)));
  assert.ok(verdicts.some((verdict) => /^RATE_LIMITED: .*this API key/.test(verdict)));
});

test('a BFF cannot have the option', () => {
  const acting = { instances: ['http://127.0.0.1:1'], actsForCaller: true };
  const problemWith = (gateway) => configSchema.safeParse({ gateway }).error?.issues[0].message;
  assert.match(problemWith({ upstreams: { web: acting } }), /web counts as a BFF/);
  assert.match(problemWith({ upstreams: { shop: acting }, bffs: ['web', 'shop'] }), /shop counts as a BFF/);
  assert.equal(problemWith({ upstreams: { shop: acting } }), undefined);
});
