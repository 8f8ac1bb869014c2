import assert from 'node:assert/strict';
import { test } from 'node:test';
import { configChanges } from '@grapevine/gateway/reload/config-changes.ts';
import { loadConfig } from './load.ts';
import { configWarnings } from './warnings.ts';

const issuer = 'https://id.example.org';
const signIn = { issuer, clientId: 'a', clientSecretFile: 'a', keyFile: 'a', publicUrl: 'https://chat.example.org' };
const load = (text: string, environment = {}) => loadConfig({ file: 'a.yaml', text, environment });
const warningsOf = (gateway: object): string =>
  configWarnings(load(JSON.stringify({ gateway })), {}, { environment: {} }).join('\n');
const withIssuer = (options: object) => ({ issuers: { id: { issuer, audience: 'a', ...options } } });

test('misspelt scopes and placeholders in grants get a warning', () => {
  const meant = {
    'message:read:rooms/*': 'messages:read:rooms/*',
    'Messages:post': 'messages:post',
    'message:share:boards/*': 'messages:share:boards/*',
    'messages:read:users/{usb}/*': '{sub}',
    'messages:read:users/{subject}/*': '{sub}',
    'messages:read:users/{Email}': '{email}',
  };
  for (const [scope, advice] of Object.entries(meant)) {
    for (const auth of [
      { claims: { everyone: [scope] } },
      withIssuer({ claims: { grants: { role: { a: [scope] } } } }),
    ]) {
      assert.ok(warningsOf({ auth }).endsWith(`Did you mean ${advice}?`), scope);
    }
  }
  const everyone = ['orders:read', 'messages:read:{sub}/{sid}/{role}/{rooms}'];
  assert.equal(warningsOf({ auth: { claims: { everyone } } }), '');
});

test('issuers that let in too many, or lock the operator out, get a warning', () => {
  assert.match(warningsOf({ auth: { claims: { subject: 'oid' } } }), /grapevine up/);
  assert.match(warningsOf({ auth: withIssuer({ claims: { subject: 'email' } }) }), /email_verified/);
  assert.match(warningsOf({ auth: withIssuer({ requireAudience: false }) }), /all applications/);
  const anyApplication = { subject: 'email', require: { email_verified: true } };
  assert.match(
    warningsOf({ auth: withIssuer({ requireAudience: false, claims: anyApplication }) }),
    /all applications/,
  );
  const claims = { subject: 'email', require: { email_verified: true, azp: 'a' } };
  assert.equal(warningsOf({ auth: withIssuer({ requireAudience: false, claims }) }), '');
});

test('a claim for a header that sessions do not keep gets a warning', () => {
  const claimHeaders = { 'x-a': 'sub', 'x-b': 'email', 'x-c': 'team' };
  const extraRoutes = [{ name: 'shop', path: '/shop', upstream: 'shop', scopes: 'authenticated', claimHeaders }];
  const found = warningsOf({
    auth: { ...withIssuer({}), signIn },
    upstreams: { shop: ['http://127.0.0.1:1'] },
    extraRoutes,
  });
  assert.equal(found, 'The route shop sends no x-c for sessions. Add team to gateway.auth.signIn.keepClaims.');
});

test('ids of digits stay as they were written', () => {
  const id = '012345678901234567890';
  const text = JSON.stringify({
    gateway: { auth: { ...withIssuer({ audience: ['ID', 'b'] }), signIn: { ...signIn, clientId: 'ID' } } },
  }).replaceAll('"ID"', id);
  const { auth } = load(text).gateway;
  assert.deepEqual([auth.signIn?.clientId, auth.issuers.id?.audience], [id, [id, 'b']]);
  assert.equal(
    load(text, { GRAPEVINE_GATEWAY__AUTH__SIGN_IN__CLIENT_ID: '12.50' }).gateway.auth.signIn?.clientId,
    '12.50',
  );
});

test('a reload does not report the key that a route expects', () => {
  const changes = configChanges({ routes: [] }, { routes: [{ name: 'a', headers: { 'x-cdn': { equals: 'key-1' } } }] });
  assert.doesNotMatch(JSON.stringify(changes), /key-1/);
});

test('retention without pruning gets a warning', () => {
  const retention = [{ topics: '*', maxAgeSeconds: 60 }];
  const ofNode = (node) => configWarnings(load(JSON.stringify({ node })), {}, { environment: {} });
  assert.match(ofNode({ retention }).join(), /node.pruneAfterSeconds is not set/);
  assert.deepEqual(ofNode({ retention, pruneAfterSeconds: 60 }), []);
});

test('an incoming route of any kind is advised to say whether its producers may control jobs', () => {
  const systems = {
    nats: { servers: ['nats://a'], stream: 'A' },
    redis: { url: 'redis://a', key: 'a' },
    postgres: { url: 'postgres://a@a/a' },
  };
  const ofRoute = (shop) =>
    configWarnings(load(JSON.stringify({ bridge: { routes: { shop } } })), {}, { environment: {} }).join();
  for (const [name, system] of Object.entries(systems)) {
    const route = { direction: 'in', topic: 'a', [name]: system };
    assert.match(ofRoute(route), /^bridge\.routes\.shop\.allowJobHeaders is not set/);
    for (const allowJobHeaders of [true, false]) assert.equal(ofRoute({ ...route, allowJobHeaders }), '');
  }
  assert.equal(ofRoute({ direction: 'out', topics: ['a'], redis: systems.redis }), '');
});

test('only options that name files get a warning about a missing file', () => {
  const options = {
    gateway: {
      auth: { apiKeysFile: 'absent', claims: { require: { profile: 'absent' } } },
      upstreams: { shop: { kind: 'file', path: 'absent' } },
      healthCheck: { path: '/absent/readyz' },
    },
  };
  const warnings = configWarnings(load(JSON.stringify(options)), options, { environment: {} });
  assert.deepEqual(
    warnings.flatMap((warning) => /^(\S+): this machine has no file/.exec(warning)?.[1] ?? []),
    ['gateway.auth.apiKeysFile', 'gateway.upstreams.shop.path'],
  );
});

test('a node that discovers its peers and has no voters gets a warning', () => {
  const config = load('node: {registry: {kind: dns, name: nodes.test}}');
  assert.match(configWarnings(config, {}, { environment: {} }).join(), /node\.queues\.voters is empty/);
});
