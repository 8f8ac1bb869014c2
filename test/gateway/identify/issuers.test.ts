import assert from 'node:assert/strict';
import { generateKeyPairSync, type KeyObject } from 'node:crypto';
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, test } from 'node:test';
import { parseApiKeys } from '@grapevine/gateway/identify/api-keys.ts';
import { type OpenCredentials, openCredentials } from '@grapevine/gateway/identify/open-credentials.ts';
import { TokenVerifier } from '@grapevine/gateway/identify/tokens/token-verifier.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { SignJWT } from 'jose';
import { pino } from 'pino';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { type RecordingUpstream, startRecordingUpstream } from '../support/recording-upstream.ts';
import { type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const newKey = (): KeyObject => generateKeyPairSync('ed25519').privateKey;
const keys = { main: newKey(), partner: newKey(), sso: newKey(), legacy: newKey() };
const resources = new AsyncDisposableStack();
let directory: string;
let provider: RecordingUpstream;
let credentials: OpenCredentials;
let gateway: RunningGateway;

function jwkOf(key: KeyObject, kid?: string): object {
  const { d: _private, ...jwk } = key.export({ format: 'jwk' });
  return { ...jwk, alg: 'EdDSA', kid };
}

function write(name: string, value: object): string {
  writeFileSync(join(directory, name), JSON.stringify(value));
  return join(directory, name);
}

before(async () => {
  directory = resources.use(await temporaryFolder()).path;
  provider = resources.adopt(await startRecordingUpstream(), (one) => one.stop());
  const { url } = provider;
  const documents = {
    '/sso/.well-known/openid-configuration': { issuer: `${url}/sso/`, jwks_uri: `${url}/sso/keys` },
    '/mixed-up/.well-known/openid-configuration': { issuer: `${url}/sso/`, jwks_uri: `${url}/sso/keys` },
    '/sso/keys': { keys: [jwkOf(keys.sso, 'k')] },
    '/legacy/keys': { keys: [jwkOf(newKey()), jwkOf(keys.legacy)] },
  };
  provider.respondWith((request, response) => response.end(JSON.stringify(documents[request.url])));
  const claims = { everyone: ['messages:read:users/{sub}/*'] };
  const auth = {
    jwksFile: write('main.json', { keys: [jwkOf(keys.main, 'k')] }),
    revocationsFile: write('revoked.json', { tokens: ['partner:1'], subjects: ['partner:eve'] }),
    claims,
    issuers: {
      partner: {
        issuer: 'partner',
        audience: 'chat',
        jwksFile: write('partner.json', { keys: [jwkOf(keys.partner, 'k')] }),
        claims,
      },
      sso: { issuer: `${url}/sso/`, audience: 'chat', claims: { subject: 'email', scopes: ['scope'] } },
      apps: {
        issuer: 'apps',
        audience: ['web', 'ios'],
        jwksFile: join(directory, 'partner.json'),
        claims: { ...claims, require: { email_verified: true, azp: ['a', 'b'], 'org.id': '*' } },
      },
      'mixed-up': { issuer: `${url}/mixed-up`, audience: 'chat', claims },
      legacy: { issuer: 'legacy', jwksUrl: `${url}/legacy/keys`, requireAudience: false, requireKeyId: false, claims },
    },
  };
  const ports = { clock: systemClock, logger: pino({ level: 'silent' }) };
  credentials = await openCredentials(configSchema.parse({ gateway: { auth } }).gateway.auth, ports);
  resources.defer(() => credentials.stop());
  gateway = resources.adopt(await startRunningGateway({ auth }, undefined, credentials), (one) => one.stop());
  gateway.web.respondWith(({ headers }, response) => {
    const { subject, scopes } = gateway.identities.verify(headers['grapevine-identity']);
    response.end([subject, ...scopes].join(' '));
  });
});
after(() => resources.disposeAsync());

/** Returns the principal and scopes that reach the BFF, or the error. */
async function outcome(key: KeyObject, claims: object, header: object = { kid: 'k' }): Promise<string> {
  const token = await new SignJWT({ sub: 'ada', exp: 4_000_000_000, ...claims })
    .setProtectedHeader({ alg: 'EdDSA', ...header })
    .sign(key);
  const response = await gateway.fetch('/web/graphql', { headers: { authorization: `Bearer ${token}` } });
  return response.ok ? response.text() : `${response.status} ${(await response.json()).detail}`;
}

const main = { iss: 'grapevine', aud: 'grapevine' };
const partner = { iss: 'partner', aud: 'chat' };

test('one subject at two issuers gives two principals with their own topics', async () => {
  assert.equal(await outcome(keys.main, main), 'ada messages:read:users/ada/*');
  assert.equal(await outcome(keys.partner, partner), 'partner:ada messages:read:users/partner:3Aada/*');
  assert.match(await outcome(keys.partner, { ...partner, sub: 'x'.repeat(249) }), /^401 .* 1 to 248 characters/);
});

test('neither the main issuer nor an API key can name a principal of another issuer', async () => {
  assert.match(await outcome(keys.main, { ...main, sub: 'partner:ada' }), /^401 .*"partner:", which is reserved/);
  assert.match(await outcome(keys.main, { ...main, sub: 'urn:ada' }), /^urn:ada /);
  const key = { id: '0'.repeat(16), sha256: '0'.repeat(64), subject: 'partner:ada', scopes: [] };
  assert.throws(() => parseApiKeys(JSON.stringify({ keys: [key] }), 'keys.json', ['partner']), /which is reserved/);
});

test('keys and audiences count only for their own issuer', async () => {
  assert.match(await outcome(keys.partner, main), /^401 .*signature is invalid/);
  assert.match(await outcome(keys.main, partner), /^401 .*signature is invalid/);
  assert.match(await outcome(keys.partner, { ...partner, aud: 'grapevine' }), /^401 .*claim aud/);
  assert.match(await outcome(keys.main, { ...main, iss: 'unknown' }), /^401 .*claim iss/);
});

test('the scopes in tokens of a further issuer count only where configured', async () => {
  const scope = 'messages:read cluster:admin';
  assert.doesNotMatch(await outcome(keys.partner, { ...partner, scope }), /cluster:admin/);
  const sso = { iss: `${provider.url}/sso/`, aud: 'chat', email: 'ada@example.com', scope };
  assert.equal(await outcome(keys.sso, sso), `sso:ada@example.com ${scope}`);
});

test('discovery does not use the metadata of another issuer, and a metric says so', async () => {
  assert.match(await outcome(keys.sso, { iss: `${provider.url}/mixed-up`, aud: 'chat' }), /^503 /);
  const metrics = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
  assert.deepEqual(metrics.match(/(?<=_credentials_stale\{source=")[^"]+(?="\} 1)/g), ['issuers.mixed-up.jwksUrl']);
});

test('tokens without aud or kid are accepted only where configured', async () => {
  assert.match(await outcome(keys.legacy, { iss: 'legacy' }, {}), /^legacy:ada /);
  assert.match(await outcome(keys.legacy, { iss: 'legacy', aud: 'billing' }, {}), /^401 .*claim aud/);
  assert.match(await outcome(keys.main, { iss: 'legacy' }, {}), /^401 .*signature is invalid/);
  assert.match(await outcome(Buffer.alloc(32), { iss: 'legacy' }, { alg: 'HS256' }), /^401 .*0 keys have its alg/);
  assert.match(await outcome(keys.partner, { iss: 'partner' }), /^401 .*claim aud/);
  assert.match(await outcome(keys.partner, partner, {}), /^401 .*key id is unknown/);
});

test('a token without kid causes a fetch of its new key, and needs no URL if its key is in the file', async () => {
  await using stack = new AsyncDisposableStack();
  const issuer = stack.adopt(await startRecordingUpstream(), (one) => one.stop());
  const publish = (key: KeyObject) =>
    issuer.respondWith((_request, response) => response.end(JSON.stringify({ keys: [jwkOf(key)] })));
  issuer.respondWith((_request, response) => response.writeHead(503).end());
  const options = { jwksFile: join(directory, 'main.json'), jwksUrl: issuer.url, requireKeyId: false };
  const { auth } = configSchema.parse({ gateway: { auth: options } }).gateway;
  const clock = new ManualClock();
  const opened = await openCredentials(auth, { clock, logger: pino({ level: 'silent' }) });
  stack.defer(() => opened.stop());
  const tokens = new TokenVerifier(opened, auth, clock);
  const verify = async (key: KeyObject): Promise<string> => {
    clock.advance(10_000);
    const jwt = new SignJWT({ ...main, sub: 'ada', exp: 4_000_000_000 }).setProtectedHeader({ alg: 'EdDSA' });
    return tokens.verify(await jwt.sign(key)).then(
      () => 'valid',
      ({ code }) => code,
    );
  };
  const outcomes = [await verify(keys.main), await verify(keys.legacy)];
  publish(keys.legacy);
  outcomes.push(await verify(keys.legacy));
  publish(keys.sso);
  outcomes.push(await verify(keys.sso), await verify(keys.legacy));
  assert.deepEqual(outcomes, ['valid', 'UNAVAILABLE', 'valid', 'valid', 'UNAUTHENTICATED']);
});

test('a revocation applies to the token or principal of one issuer', async () => {
  for (const claims of [{ jti: '1' }, { sub: 'eve' }]) {
    assert.match(await outcome(keys.partner, { ...partner, ...claims }), /^401 .*revoked/);
    assert.match(await outcome(keys.main, { ...main, ...claims }), /messages:read/);
  }
});

test('a cached token is rejected when its issuer has replaced the key', async (context) => {
  const useKey = (key: KeyObject): Promise<void> => {
    write('partner.json', { keys: [jwkOf(key, 'k')] });
    return credentials.reload();
  };
  context.after(() => useKey(keys.partner));
  assert.match(await outcome(keys.partner, partner), /^partner:ada /);
  await useKey(newKey());
  assert.match(await outcome(keys.partner, partner), /^401 .*signature is invalid/);
});

test('the configuration rejects issuers that are ambiguous or unprotected', () => {
  const valid = { issuer: 'https://sso.example', audience: 'chat' };
  const problems: [issuers: object, message: RegExp][] = [
    [{ a: valid, b: valid }, /configured twice/],
    [{ a: { ...valid, issuer: 'grapevine', jwksFile: 'keys.json' } }, /configured twice/],
    [{ a: { issuer: valid.issuer } }, /or requireAudience: false/],
    [{ a: { ...valid, issuer: 'http://sso.example' } }, /expected an https URL/],
    [{ a: { ...valid, jwksUrl: 'http://127.0.0.1.example/keys' } }, /expected https/],
    [{ 'a:b': valid }, /expected a letter/],
  ];
  for (const [issuers, message] of problems)
    assert.throws(() => configSchema.parse({ gateway: { auth: { issuers } } }), message);
});

const app = { iss: 'apps', aud: 'web', email_verified: true, azp: 'a', org: { id: 7 } };

test('a token needs one of several audiences, and all required claims', async () => {
  for (const claims of [{}, { aud: ['x', 'ios'] }, { email_verified: 'true', azp: 'b', org: { id: ['x'] } }]) {
    assert.match(await outcome(keys.partner, { ...app, ...claims }), /^apps:ada /);
  }
  const refused = {
    aud: ['android'],
    email_verified: [false, 'false', undefined],
    azp: ['c', 'a b', {}],
    org: [undefined, { id: '' }, { id: null }, { id: [] }],
  };
  for (const [name, values] of Object.entries(refused)) {
    for (const value of values)
      assert.match(await outcome(keys.partner, { ...app, [name]: value }), new RegExp(`^401 .*its claim ${name}`));
  }
});

test('a token of an unknown issuer is refused for that reason', async () => {
  assert.match(await outcome(keys.partner, { ...app, iss: 'apps/' }, { kid: 'other' }), /^401 .*its claim iss/);
});
