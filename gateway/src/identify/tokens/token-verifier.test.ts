import assert from 'node:assert/strict';
import { hash } from 'node:crypto';
import { test } from 'node:test';
import { claims } from '@grapevine/shared/config/gateway/claims-schema.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { decodeJwt, generateKeyPair, SignJWT } from 'jose';
import { RevocationIndex } from '../revocations/revocation-index.ts';
import { noRevocations } from '../revocations/revocations.ts';
import { fixedTokenKeys } from './fixed-token-keys.fixture.ts';
import type { PinnedKey } from './key-set.ts';
import type { TokenKeys } from './token-keys.ts';
import { TokenVerifier } from './token-verifier.ts';

const secret = new Uint8Array(32).fill(7);
const rules = {
  issuer: 'grapevine',
  audience: 'grapevine',
  clockSkewSeconds: 5,
  cacheEntries: 2,
  claims: claims.parse(undefined),
  issuers: {},
};

/** Counts how often a key is requested to check a signature. */
class CountingKeys implements TokenKeys {
  version = 0;
  lookups = 0;

  find(id: string): PinnedKey | undefined {
    this.lookups++;
    return id === 'hs' ? { algorithm: 'HS256', key: secret } : undefined;
  }
}

function setUp(cacheEntries = rules.cacheEntries): { clock: ManualClock; keys: CountingKeys; tokens: TokenVerifier } {
  const clock = new ManualClock();
  const keys = new CountingKeys();
  return {
    clock,
    keys,
    tokens: new TokenVerifier({ tokenKeys: keys, revocations: noRevocations }, { ...rules, cacheEntries }, clock),
  };
}

function sign(clock: ManualClock, subject: string, lifetimeSeconds = 60): Promise<string> {
  return new SignJWT({ scope: 'messages:read' })
    .setProtectedHeader({ alg: 'HS256', kid: 'hs' })
    .setIssuer('grapevine')
    .setAudience('grapevine')
    .setSubject(subject)
    .setExpirationTime(Math.floor(clock.wallMs() / 1_000) + lifetimeSeconds)
    .sign(secret);
}

test('a token is checked once while it is cached', async () => {
  const { clock, keys, tokens } = setUp();
  const token = await sign(clock, 'alice');
  for (let round = 0; round < 5; round++) assert.equal((await tokens.verify(token)).identity.subject, 'alice');
  assert.equal(keys.lookups, 1);
});

test('the hash under which a long token is cached does not work as a token', async () => {
  const { clock, tokens } = setUp();
  const token = await sign(clock, '€'.repeat(256));
  assert.ok(token.length > 1_024);
  await tokens.verify(token);
  for (const prefix of ['', '#']) {
    await assert.rejects(tokens.verify(prefix + hash('sha256', token, 'base64')), { code: 'UNAUTHENTICATED' });
  }
  assert.notEqual(tokens.lookUp(token), undefined);
});

test('the cache has the configured size; 0 turns it off', async () => {
  const { clock, keys, tokens } = setUp();
  const [a, b, c] = await Promise.all(['a', 'b', 'c'].map((subject) => sign(clock, subject)));
  for (const token of [a, b, c, b, c, a]) await tokens.verify(token ?? '');
  assert.equal(keys.lookups, 4);
  const forgetful = setUp(0);
  for (let round = 0; round < 3; round++) await forgetful.tokens.verify(a ?? '');
  assert.equal(forgetful.keys.lookups, 3);
});

test('a cached token expires at its expiry plus the clock skew, to the millisecond', async () => {
  const { clock, tokens } = setUp();
  const token = await sign(clock, 'alice', 10);
  await tokens.verify(token);
  clock.advance(14_999);
  await tokens.verify(token);
  clock.advance(1);
  await assert.rejects(tokens.verify(token), /expired/);
});

test('a rejected token is not cached', async () => {
  const { clock, tokens } = setUp();
  const token = `${await sign(clock, 'alice')}x`;
  await assert.rejects(tokens.verify(token));
  await assert.rejects(tokens.verify(token));
});

test('a token with invalid characters is rejected, however its signature is decoded', async () => {
  const { clock, keys, tokens } = setUp();
  const token = await sign(clock, 'alice');
  for (const spelling of [` ${token}`, `${token} `, `${token}\t`, `${token},`, `${token}==x`]) {
    await assert.rejects(tokens.verify(spelling), /characters that are not allowed/, spelling);
  }
  assert.equal(keys.lookups, 0);
});

test('an invalid expiry is rejected with a reason', async () => {
  const { tokens } = setUp();
  for (const exp of [-1, 0.5, '9e9', null, undefined]) {
    const token = await new SignJWT({ iss: 'grapevine', aud: 'grapevine', sub: 'a', exp } as never)
      .setProtectedHeader({ alg: 'HS256', kid: 'hs' })
      .sign(secret);
    await assert.rejects(tokens.verify(token), /The token was rejected/, String(exp));
  }
});

test('tokens of other issuers are accepted: long ones, alg Ed25519, issuer and audience in any normalization', async () => {
  const clock = new ManualClock();
  const { publicKey, privateKey } = await generateKeyPair('Ed25519');
  const tokenKeys = fixedTokenKeys(new Map([['ed', { algorithm: 'EdDSA', key: publicKey }]]));
  const named = { ...rules, issuer: 'jos\u00e9', audience: 'caf\u00e9' };
  const tokens = new TokenVerifier({ tokenKeys, revocations: noRevocations }, named, clock);
  const signed = (groups: number, audience = 'cafe\u0301', alg = 'Ed25519'): Promise<string> =>
    new SignJWT({ scp: ['messages:read'], groups: Array.from({ length: groups }, () => crypto.randomUUID()) })
      .setProtectedHeader({ alg, kid: 'ed' })
      .setIssuer('jose\u0301')
      .setAudience(['others', audience])
      .setSubject('alice')
      .setExpirationTime(Math.floor(clock.wallMs() / 1_000) + 60)
      .sign(privateKey);
  for (const token of [await signed(0), await signed(100), await signed(200), await signed(0, undefined, 'EdDSA')]) {
    const identity = { subject: 'alice', scopes: ['messages:read'], ownScopes: [], claims: decodeJwt(token) };
    assert.deepEqual((await tokens.verify(token)).identity, identity, `${token.length} characters`);
    assert.deepEqual(tokens.lookUp(token)?.identity, identity);
  }
  await assert.rejects(tokens.verify(await signed(0, 'cafe')), /claim aud/);
  await assert.rejects(tokens.verify(await signed(300)), /characters, expected at most 12,288/);
});

test('a cached token is checked once more when the keys have changed', async () => {
  const { clock, keys, tokens } = setUp();
  const token = await sign(clock, 'alice');
  await tokens.verify(token);
  assert.equal(tokens.lookUp(token)?.identity.subject, 'alice');
  keys.version++;
  assert.equal(tokens.lookUp(token), undefined);
  await tokens.verify(token);
  assert.equal(keys.lookups, 2);
});

test('a token with an iat in milliseconds does not escape the revocation of its principal', async () => {
  const { clock, keys } = setUp();
  const revocations = new RevocationIndex();
  const tokens = new TokenVerifier({ tokenKeys: keys, revocations }, rules, clock);
  const nowMs = clock.wallMs();
  const verify = async (iat: number) => {
    const jwt = new SignJWT({ iss: 'grapevine', aud: 'grapevine', sub: 'eve', exp: 4e9, iat });
    return tokens.verify(await jwt.setProtectedHeader({ alg: 'HS256', kid: 'hs' }).sign(secret));
  };
  await verify(nowMs);
  revocations.add({ kind: 'principal', id: 'eve', issuedUntilMs: nowMs, expiresMs: nowMs + 60_000 });
  await assert.rejects(verify(nowMs), { code: 'REVOKED' });
  // The issuer's clock is ahead.
  await verify(Math.floor(nowMs / 1_000) + 3_600);
});
