import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { claims } from '@grapevine/shared/config/gateway/claims-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { SignJWT } from 'jose';
import { StreamWatch } from './stream-watch.ts';
import { parseKeySet } from './tokens/key-set.ts';
import { TokenVerifier } from './tokens/token-verifier.ts';

const secret = Buffer.alloc(32, 1);
const jwks = JSON.stringify({ keys: [{ kty: 'oct', alg: 'HS256', kid: 'k', k: secret.toString('base64url') }] });

/** A watch whose verifier has no cache. It counts the checks of signatures and of the revocation list. */
async function startWatch(context: TestContext) {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const clock = new ManualClock();
  const keys = await parseKeySet(jwks, 'the test');
  const revoked = new Set<string>();
  const tokenKeys = { version: 0, find: context.mock.fn((id: string) => keys.get(id)) };
  const revocations = { covers: context.mock.fn(({ subject }: { subject: string }) => revoked.has(subject)) };
  const rules = {
    issuer: 'i',
    audience: 'a',
    clockSkewSeconds: 0,
    cacheEntries: 0,
    claims: claims.parse(undefined),
    issuers: {},
  };
  const verifiers = { tokens: new TokenVerifier({ tokenKeys, revocations }, rules, clock) };
  const streams = new StreamWatch(() => verifiers, clock);
  const reload = (change: object): void => {
    verifiers.tokens = new TokenVerifier({ tokenKeys, revocations }, { ...rules, ...change }, clock);
    streams.checkAll();
  };
  const ended: string[] = [];
  const open = async (subject: string, seconds: number): Promise<void> => {
    const claims = { iss: 'i', aud: 'a', sub: subject, exp: Math.floor(clock.wallMs() / 1_000) + seconds };
    const token = await new SignJWT(claims).setProtectedHeader({ alg: 'HS256', kid: 'k' }).sign(secret);
    const checks = revocations.covers.mock.callCount();
    const endStream = (refusal?: GrapevineError) => ended.push(`${subject} ${refusal?.code}`);
    streams.watch({ credential: { token }, identity: { subject, scopes: [] }, endStream });
    await until(() => revocations.covers.mock.callCount() > checks);
  };
  const pass = async (seconds: number): Promise<void> => {
    clock.advance(seconds * 1_000);
    context.mock.timers.tick(seconds * 1_000);
    await turn();
  };
  return { streams, tokenKeys, revocations, revoked, ended, open, pass, reload };
}

test('a stream is not checked again until its token expires', async (context) => {
  const { revocations, ended, open, pass } = await startWatch(context);
  await open('ada', 60);
  await open('bob', 30);
  await pass(29);
  assert.equal(revocations.covers.mock.callCount(), 2);
  await pass(1);
  await until(() => ended.length === 1);
  await pass(30);
  await until(() => ended.length === 2);
  assert.deepEqual(ended, ['bob UNAUTHENTICATED', 'ada UNAUTHENTICATED']);
});

test('a revocation ends its streams without checking the signatures of the others', async (context) => {
  const { streams, tokenKeys, revoked, ended, open } = await startWatch(context);
  for (const subject of ['ada', 'bob', 'cy']) await open(subject, 60);
  revoked.add('bob');
  streams.checkAll();
  await until(() => ended.length > 0);
  assert.deepEqual(ended, ['bob REVOKED']);
  assert.equal(tokenKeys.find.mock.callCount(), 4);
});

test('a stream ends if its token was revoked between its request and its beginning', async (context) => {
  const { revoked, ended, open } = await startWatch(context);
  revoked.add('ada');
  await open('ada', 60);
  assert.deepEqual(ended, ['ada REVOKED']);
});

test('a stream ends when its key is removed while those of an issuer are not known', async (context) => {
  const { streams, tokenKeys, ended, open } = await startWatch(context);
  await open('ada', 60);
  tokenKeys.version++;
  tokenKeys.find.mock.mockImplementation(() => {
    throw new GrapevineError('UNAVAILABLE', 'The token cannot be checked yet.');
  });
  streams.checkAll();
  await until(() => ended.length > 0);
  assert.deepEqual(ended, ['ada UNAVAILABLE']);
});

test('a stream ends when a reload has removed the issuer of its token', async (context) => {
  const { ended, open, reload } = await startWatch(context);
  await open('ada', 60);
  reload({ issuer: 'another' });
  await until(() => ended.length > 0);
  assert.deepEqual(ended, ['ada UNAUTHENTICATED']);
});

test('the check of many streams lets other work run in between, and reaches every stream', async (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const identity = { subject: 'ada', scopes: [] };
  const verify = context.mock.fn(() => ({ identity, expiresMs: Infinity }));
  const streams = new StreamWatch(() => ({ apiKeys: { verify } }), new ManualClock());
  const count = 2_000;
  for (let i = 0; i < count; i++) streams.watch({ credential: { apiKey: `key-${i}` }, identity, endStream: () => {} });
  verify.mock.resetCalls();
  streams.checkAll();
  streams.checkAll();
  assert.ok(verify.mock.callCount() < count / 2);
  await until(() => new Set(verify.mock.calls.map((call) => call.arguments[0])).size === count);
  assert.ok(verify.mock.callCount() < 2 * count);
});

test('a stream ends when its API key is given to another principal', async () => {
  const entry = { identity: { subject: 'ada', scopes: [] }, expiresMs: Infinity };
  const streams = new StreamWatch(() => ({ apiKeys: { verify: () => entry } }), new ManualClock());
  let hasEnded = false;
  streams.watch({ credential: { apiKey: 'key' }, identity: entry.identity, endStream: () => (hasEnded = true) });
  await turn();
  assert.equal(hasEnded, false);
  entry.identity = { subject: 'bob', scopes: [] };
  streams.checkAll();
  await turn();
  assert.equal(hasEnded, true);
});
