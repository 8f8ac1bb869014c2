import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { memoryPoints } from '@grapevine/gateway/limit/point-store.ts';
import { startRunningGateway } from '../support/running-gateway.ts';
import { slowPoints } from '../support/slow-points.ts';

const address = { perSecond: 10, burst: 10 };

/** Starts a gateway whose rates do not refill. `send` returns how often each status came for a list of credentials. */
async function start(t: TestContext, settings = {}, points = slowPoints) {
  const rateLimit = { address, principal: { perSecond: 3, burst: 3 } };
  const gateway = await startRunningGateway({ rateLimit, ...settings }, undefined, undefined, points);
  t.after(() => gateway.stop());
  const send = async (credentials: readonly string[], path = '/web/x') => {
    const counts = {};
    for (const credential of credentials) {
      const response = await gateway.fetch(path, { headers: { authorization: `Bearer ${credential}` } });
      await response.arrayBuffer();
      counts[response.status] = (counts[response.status] ?? 0) + 1;
    }
    return counts;
  };
  const tokensOf = (...subjects: string[]) => Promise.all(subjects.map((subject) => gateway.token({ subject })));
  return { gateway, send, tokensOf };
}

const times = (count: number, credential: string): string[] => Array(count).fill(credential);

for (const [storm, credentialOf, statuses, path] of [
  ['an expired token', (gateway) => gateway.token({ expiresIn: -600 }), { 401: 10, 429: 15 }],
  ['an unknown API key', () => 'gvk_unknown', { 401: 10, 429: 15 }],
  ['a token without the scope', (gateway) => gateway.token({ scope: 'orders:read' }), { 403: 3, 429: 22 }],
  ['a principal over its rate', (gateway) => gateway.token(), { 200: 3, 429: 22 }],
  ['a public page', () => 'ignored', { 200: 10, 429: 15 }, '/console/'],
]) {
  test(`retries with ${storm} leave the rate of the address to known and new callers`, async (t) => {
    const { gateway, send, tokensOf } = await start(t);
    const [known, fresh] = await tokensOf('known', 'fresh');
    await send([known]);
    assert.deepEqual(await send(times(25, await credentialOf(gateway)), path), statuses);
    assert.deepEqual(await send([known, known, fresh, fresh]), { 200: 4 });
    const expired = await gateway.token({ subject: 'known', expiresIn: -600 });
    assert.deepEqual(await send([expired]), { 401: 1 }, 'another page learns that it must renew its token');
  });
}

test('retries of rejected tokens leave the checks to new callers, however long they go on', async (t) => {
  const { gateway, send, tokensOf } = await start(t);
  const expired = await gateway.token({ expiresIn: -600 });
  for (let second = 0; second < 15; second++) {
    await send([expired]);
    gateway.clock.advance(1_000);
  }
  assert.deepEqual(await send(await tokensOf('fresh')), { 200: 1 });
});

for (const period of ['perHour', 'perDay']) {
  test(`${period} limits the requests of an address, and rejected tokens take none from new callers`, async (t) => {
    const { gateway, send, tokensOf } = await start(t, { rateLimit: { address: { [period]: 3 } } }, memoryPoints);
    const expire = (_, n) => gateway.token({ subject: `user ${n}`, expiresIn: -600 });
    await send(await Promise.all(Array.from({ length: 5 }, expire)));
    assert.deepEqual(await send(await tokensOf('a', 'b', 'c', 'd')), { 200: 3, 429: 1 });
    const { rates } = await (await fetch(`${gateway.adminUrl}/limits`)).json();
    const shown = rates.filter(({ per }) => per === 'address').map((rate) => [rate[period], rate.tracked]);
    assert.deepEqual(shown, [[3, 3]], 'the admin listener shows all counts as one limit');
  });
}

test('invented tokens use up the signature checks of their address, but not the rate of known callers', async (t) => {
  const { gateway, send, tokensOf } = await start(t);
  const [known, fresh] = await tokensOf('known', 'fresh');
  await send([known]);
  const forge = (_, n) => gateway.token({ subject: `user ${n}`, algorithm: 'HS256', key: new Uint8Array(32) });
  assert.deepEqual(await send(await Promise.all(Array.from({ length: 20 }, forge))), { 401: 9, 429: 11 });
  assert.deepEqual(await send([fresh]), { 429: 1 }, 'its signature is not checked');
  assert.deepEqual(await send([known]), { 200: 1 });
});

test('a rejected token is checked again once a second, so it passes when it has become valid', async (t) => {
  const { gateway, send } = await start(t, { auth: { clockSkewSeconds: 0 } });
  const early = await gateway.token({ notBefore: 1 });
  assert.deepEqual(await send([early]), { 401: 1 });
  await send(times(15, await gateway.token({ expiresIn: -600 })));
  assert.deepEqual(await send([early]), { 429: 1 }, 'its signature is not checked');
  gateway.clock.advance(1_000);
  assert.deepEqual(await send([early]), { 200: 1 });
});

test('a rejected token counts as new once it has passed', async (t) => {
  const { gateway, send } = await start(t, { auth: { cacheEntries: 0, clockSkewSeconds: 0 } });
  const early = await gateway.token({ notBefore: 1 });
  gateway.clock.advance(999 - (gateway.clock.wallMs() % 1_000));
  assert.deepEqual(await send([early]), { 401: 1 });
  gateway.clock.advance(1);
  assert.deepEqual(await send([early]), { 200: 1 });
  await send(times(15, await gateway.token({ expiresIn: -600 })));
  assert.deepEqual(await send([early]), { 200: 1 });
});

test('many accounts at one address get no more than its rate', async (t) => {
  const { gateway, send, tokensOf } = await start(t);
  const tokens = await tokensOf('a', 'b', 'c', 'd', 'e', 'f');
  assert.deepEqual(await send([...tokens, ...tokens]), { 200: 10, 429: 2 });
  const refused = await gateway.fetch('/web/x');
  assert.equal(refused.headers.get('ratelimit'), '"address";r=0;t=1');
  assert.match(await refused.text(), /from this address/);
});
