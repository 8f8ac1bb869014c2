import assert from 'node:assert/strict';
import { test } from 'node:test';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { decodeJwt } from 'jose';
import { until } from '../fixtures/until.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { startRunningGateway } from './support/running-gateway.ts';

/** Starts a gateway whose upstream `name` has two instances. */
async function start(t, name: string, settings = {}) {
  const instances = [await startRecordingUpstream(), await startRecordingUpstream()];
  const gateway = await startRunningGateway({ upstreams: { [name]: instances.map(({ url }) => url) }, ...settings });
  t.after(() => gateway.stop().then(() => Promise.all(instances.map((instance) => instance.stop()))));
  return { gateway, instances };
}

test('a retry has an identity of its own, because the first may have expired', async (t) => {
  const extraRoutes = [{ name: 'shop', path: '/shop', upstream: 'shop', scopes: 'authenticated' }];
  const { gateway, instances } = await start(t, 'shop', { extraRoutes });
  const secondsLeft = [];
  for (const instance of instances) {
    instance.respondWith(({ headers }, response) => {
      secondsLeft.push(decodeJwt(headers[identityHeader]).exp - gateway.clock.wallMs() / 1_000);
      if (secondsLeft.length > 1) return void response.end();
      gateway.clock.advance(35_000);
      response.writeHead(503).end();
    });
  }
  assert.equal((await gateway.fetch('/shop')).status, 200);
  assert.deepEqual(secondsLeft, [30, 30]);
});

for (const [what, query, init, isTimed] of [
  ['a query', '', { method: 'POST', body: '{"query":"{ overview }"}' }, true],
  ['a query in the URL', '?query={overview}', {}, true],
  ['a sync that waits', '', { method: 'POST', body: '{"query":"{ sync(wait: 25) }"}' }, false],
  ['a sync in the URL that waits', '?query={sync(wait:25)}', {}, false],
  ['a sync with an escape of JSON', '', { method: 'POST', body: '{"query":"{ sync(w\\u0061it: 25) }"}' }, false],
  ['a sync with an escape in the URL', '?query={sync(w%61it:25)}&malformed=%', {}, false],
]) {
  test(`at /mobile/graphql, the time of ${what} ${isTimed ? 'counts' : 'does not count'} against a BFF`, async (t) => {
    const { gateway, instances } = await start(t, 'mobile');
    for (const instance of instances) {
      instance.respondWith((_request, response) => {
        gateway.clock.advance(5_000);
        response.end('{}');
      });
    }
    await (await gateway.fetch(`/mobile/graphql${query}`, init)).text();
    const status = await (await fetch(`${gateway.adminUrl}/upstreams`)).text();
    assert.equal(/"latencyMs": ?[1-9]/.test(status), isTimed);
  });
}

test('at /mobile/graphql, queries that hang count as load of their BFF', async (t) => {
  const { gateway, instances } = await start(t, 'mobile', { upstreamMaxInFlight: 1 });
  const waiting = [];
  for (const instance of instances) {
    instance.respondWith((_request, response) => void (waiting.push(response) > 2 && response.end('{}')));
  }
  const ask = () => gateway.fetch('/mobile/graphql?query={overview}');
  const responses = [ask(), ask()];
  await until('both have arrived', () => waiting.length === 2);
  const { status } = await ask();
  for (const response of waiting) response.end();
  await Promise.all(responses);
  assert.equal(status, 503);
});
