import assert from 'node:assert/strict';
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, beforeEach, describe, test } from 'node:test';
import { type OpenCredentials, openCredentials } from '@grapevine/gateway/identify/open-credentials.ts';
import { configSchema } from '@grapevine/shared/config/schema.ts';
import { problemSchema } from '@grapevine/shared/contracts/problem.ts';
import { makeApiKey } from '@grapevine/shared/identity/api-key.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { decodeJwt } from 'jose';
import { pino } from 'pino';
import { hmacKey, type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const directory = mkdtempSync(join(tmpdir(), 'grapevine-credentials-'));
const files = {
  jwksFile: `${directory}/jwks.json`,
  apiKeysFile: `${directory}/keys.json`,
  revocationsFile: `${directory}/revoked.json`,
};
const ada = makeApiKey(systemRandom);
const bob = makeApiKey(systemRandom);
let credentials: OpenCredentials;
let gateway: RunningGateway;

function write(path: string, value: unknown): void {
  writeFileSync(path, JSON.stringify(value));
}

function keysOf(...entries: readonly object[]): object {
  return { keys: entries.map((entry) => ({ subject: 'ada', scopes: ['messages:read'], ...entry })) };
}

const entryOf = ({ id, sha256 }: typeof ada): object => ({ id, sha256 });

before(async () => {
  write(files.jwksFile, { keys: [{ kty: 'oct', alg: 'HS256', kid: 'hs', k: hmacKey.toString('base64url') }] });
  write(files.apiKeysFile, keysOf());
  write(files.revocationsFile, {});
  const { auth } = configSchema.parse({ gateway: { auth: files } }).gateway;
  credentials = await openCredentials(auth, { clock: systemClock, logger: pino({ level: 'silent' }) });
  gateway = await startRunningGateway({}, undefined, credentials);
});
beforeEach(async () => {
  const rate = { perSecond: 1, burst: 2 };
  write(files.apiKeysFile, keysOf(entryOf(ada), { ...entryOf(bob), subject: 'bob', rate }));
  write(files.revocationsFile, { tokens: [], apiKeys: [], subjects: [] });
  await credentials.reload();
});
after(async () => {
  await gateway.stop();
  await credentials.stop();
  rmSync(directory, { recursive: true });
});

async function outcome(headers: Record<string, string>, method = 'GET'): Promise<string> {
  const response = await fetch(`${gateway.url}/mobile/v1/topics`, { method, headers });
  if (response.status === 200) return '200';
  return `${response.status} ${problemSchema.parse(await response.json()).code}`;
}

for (const [source, path] of Object.entries(files)) {
  test(`a metric shows for how long ${source} is invalid`, async () => {
    const staleAfterWriting = async (text: string): Promise<string[]> => {
      writeFileSync(path, text);
      await credentials.reload();
      const metrics = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
      return metrics.match(/(?<=_credentials_stale\{source=")\w+(?="\} 1)/g) ?? [];
    };
    const valid = readFileSync(path, 'utf8');
    assert.deepEqual(await staleAfterWriting('{'), [source]);
    assert.deepEqual(await staleAfterWriting(valid), []);
  });
}

describe('an API key', () => {
  test('works in either header, with its own scopes only, and is not forwarded', async () => {
    for (const headers of [
      { 'x-api-key': ada.key },
      { authorization: `ApiKey ${ada.key}` },
      { authorization: `Bearer ${ada.key}` },
      { authorization: `apikey  ${ada.key}` },
    ]) {
      assert.equal(await outcome(headers as Record<string, string>), '200');
      const seen = gateway.mobile.received.at(-1);
      assert.equal(gateway.identities.verify(seen?.headers['grapevine-identity'] as string).subject, 'ada');
      assert.ok(!JSON.stringify(seen?.headers).includes(ada.key));
    }
    assert.equal(await outcome({ 'x-api-key': ada.key }, 'POST'), '403 FORBIDDEN');
  });

  test('is rejected if it is wrong, sent twice, or sent together with a token', async () => {
    const wrong = makeApiKey(systemRandom).key;
    assert.equal(await outcome({ 'x-api-key': wrong }), '401 UNAUTHENTICATED');
    assert.equal(await outcome({ 'x-api-key': `${ada.key}, ${ada.key}` }), '401 UNAUTHENTICATED');
    assert.equal(await outcome({ 'x-api-key': '' }), '401 UNAUTHENTICATED');
    const token = `Bearer ${await gateway.token({ algorithm: 'HS256' })}`;
    assert.equal(await outcome({ 'x-api-key': ada.key, authorization: token }), '401 UNAUTHENTICATED');
    const response = await fetch(`${gateway.url}/mobile/v1/topics`, { headers: { 'x-api-key': wrong } });
    assert.equal(response.headers.get('www-authenticate'), 'ApiKey realm="grapevine"');
  });

  test("uses its own rate instead of its principal's", async () => {
    const statuses = [];
    for (let call = 0; call < 4; call++) statuses.push(await outcome({ 'x-api-key': bob.key }));
    assert.ok(statuses.includes('429 RATE_LIMITED'), statuses.join());
    assert.equal(statuses[0], '200');
    const token = await gateway.token({ algorithm: 'HS256', subject: 'bob' });
    assert.equal(await outcome({ authorization: `Bearer ${token}` }), '200');
    const limits = (await (await fetch(`${gateway.adminUrl}/limits`)).json()) as { rates: { per: string }[] };
    const refused = statuses.filter((status) => status !== '200').length;
    const shown = limits.rates.find(({ per }) => per === 'api-key');
    assert.deepEqual(shown, { per: 'api-key', perSecond: 1, burst: 2, tracked: 1, refused });
  });

  test('an open stream ends when its key loses a topic, and not when it gets another one', async () => {
    const grant = async (...scopes: string[]): Promise<void> => {
      write(files.apiKeysFile, keysOf({ ...entryOf(ada), scopes }));
      await credentials.reload();
    };
    gateway.web.respondWith((_request, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
    });
    const open = (): Promise<Response> => fetch(`${gateway.url}/web/graphql`, { headers: { 'x-api-key': ada.key } });
    await grant('messages:read:a', 'messages:read:b');
    const early = await open();
    await grant('messages:read:b', 'messages:read:c');
    const late = await open();
    assert.match(await early.text(), /the server goes away/);
    await grant('messages:read:b', 'messages:read:c', 'messages:read:d');
    const [lasting] = [late.body?.getReader()];
    assert.equal((await lasting?.read())?.done, false);
    await grant('messages:read:d');
    assert.match(new TextDecoder().decode((await lasting?.read())?.value), /the server goes away/);
  });

  test('an open stream ends when its key loses a scope for own services', async () => {
    const grant = async (...ownScopes: string[]): Promise<void> => {
      write(files.apiKeysFile, keysOf({ ...entryOf(ada), ownScopes }));
      await credentials.reload();
    };
    gateway.web.respondWith((_request, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
    });
    await grant('orders:read', 'orders:write');
    const stream = await fetch(`${gateway.url}/web/graphql`, { headers: { 'x-api-key': ada.key } });
    await grant('orders:write');
    assert.match(await stream.text(), /the server goes away/);
  });

  test('becomes invalid when it is removed from the file', async () => {
    assert.equal(await outcome({ 'x-api-key': ada.key }), '200');
    write(files.apiKeysFile, keysOf(entryOf(bob)));
    await credentials.reload();
    assert.equal(await outcome({ 'x-api-key': ada.key }), '401 UNAUTHENTICATED');
  });
});

describe('revoked credentials are rejected immediately, cached or not', () => {
  test('a token by its id, and no other token of its principal', async () => {
    const [token, other] = [
      await gateway.token({ algorithm: 'HS256', tokenId: 'one' }),
      await gateway.token({ algorithm: 'HS256', tokenId: 'two' }),
    ];
    const [first, second] = [{ authorization: `Bearer ${token}` }, { authorization: `Bearer ${other}` }];
    assert.equal(decodeJwt(token).jti, 'one');
    assert.equal(await outcome(first), '200');
    write(files.revocationsFile, { tokens: ['one'] });
    await credentials.reload();
    assert.equal(await outcome(first), '401 REVOKED');
    assert.equal(await outcome(second), '200');
    write(files.revocationsFile, { tokens: [] });
    await credentials.reload();
    assert.equal(await outcome(first), '200');
  });

  test('and stays revoked when the file no longer contains the list', async () => {
    write(files.revocationsFile, { subjects: ['ada'] });
    await credentials.reload();
    for (const text of ['{}', '{"tokens": ["one"]}', '', '{"subjects": ["a']) {
      writeFileSync(files.revocationsFile, text);
      await credentials.reload();
      assert.equal(await outcome({ 'x-api-key': ada.key }), '401 REVOKED', text);
    }
    write(files.revocationsFile, { subjects: [] });
    await credentials.reload();
    assert.equal(await outcome({ 'x-api-key': ada.key }), '200');
  });

  test('an open stream ends when its own token or key is revoked', async () => {
    gateway.web.respondWith((_request, response) => {
      response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
    });
    const stop = new AbortController();
    const open = async (headers: Record<string, string>): Promise<Response> => {
      const response = await fetch(`${gateway.url}/web/graphql`, { headers, signal: stop.signal });
      assert.equal(response.status, 200);
      return response;
    };
    const token = await gateway.token({ algorithm: 'HS256', tokenId: 'one' });
    const [revoked, key, lasting] = await Promise.all([
      open({ authorization: `Bearer ${token}` }),
      open({ 'x-api-key': ada.key }),
      open({ authorization: `Bearer ${await gateway.token({ algorithm: 'HS256', subject: 'eve' })}` }),
    ]);
    write(files.revocationsFile, { tokens: ['one'], apiKeys: [ada.id] });
    await credentials.reload();
    const [first, second] = await Promise.all([revoked.text(), key.text()]);
    for (const text of [first, second]) assert.match(text, /^data: 1\n\n: the server goes away\n\n$/);
    const reader = lasting.body?.getReader();
    assert.equal((await reader?.read())?.done, false);
    const ended = reader?.read().then(
      () => 'ended',
      () => 'left',
    );
    stop.abort();
    assert.equal(await ended, 'left', 'the third one was open to the end');
  });

  test('a principal with its tokens and keys', async () => {
    const token = { authorization: `Bearer ${await gateway.token({ algorithm: 'HS256', subject: 'ada' })}` };
    assert.equal(await outcome(token), '200');
    write(files.revocationsFile, { subjects: ['ada'] });
    await credentials.reload();
    assert.equal(await outcome(token), '401 REVOKED');
    assert.equal(await outcome({ 'x-api-key': ada.key }), '401 REVOKED');
  });

  test('an invalid list does not end any revocation', async () => {
    write(files.revocationsFile, { apiKeys: [ada.id] });
    await credentials.reload();
    writeFileSync(files.revocationsFile, '{"apiKeys": [');
    await credentials.reload();
    assert.equal(await outcome({ 'x-api-key': ada.key }), '401 REVOKED');
  });
});
