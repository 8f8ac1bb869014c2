import assert from 'node:assert/strict';
import { test } from 'node:test';
import { until } from '../../fixtures/until.ts';
import { startRunningGateway } from '../support/running-gateway.ts';
import { slowPoints } from '../support/slow-points.ts';

for (const [option, accept] of [
  ['maxInFlight', 'application/json'],
  ['maxStreams', 'text/event-stream'],
]) {
  test(`an end user has at most ${option} open, while other users and services are served`, async (t) => {
    const gateway = await startRunningGateway({
      rateLimit: { endUsers: { [option]: 2 } },
      load: { maxLoopDelayMs: 60_000 },
    });
    const released = Promise.withResolvers<void>();
    t.after(() => gateway.stop());
    let arrived = 0;
    gateway.web.respondWith((request, response) => {
      request.resume();
      // One that should have been refused gets its response at once.
      if (request.url.endsWith('late')) response.end('{}');
      else void released.promise.then(() => response.end('{}'));
      arrived++;
    });
    const ask = async (subject, scope, query) => {
      const authorization = `Bearer ${await gateway.token({ subject, scope })}`;
      const response = await fetch(`${gateway.url}/web/graphql?${query}`, {
        method: 'POST',
        headers: { authorization, accept },
        body: '{}',
      });
      return { status: response.status, retryAfter: response.headers.get('retry-after'), text: await response.text() };
    };
    const [user, service] = ['messages:read messages:post', 'messages:read messages:write'];
    const held = [
      ask('eve', user, 1),
      ask('eve', user, 2),
      ask('ada', user, 3),
      ...[4, 5, 6].map((n) => ask('shop', service, n)),
    ];
    await until('all have arrived', () => arrived === held.length);
    const refused = await ask('eve', user, 'late');
    released.resolve();
    assert.deepEqual(new Set((await Promise.all(held)).map(({ status }) => status)), new Set([200]));
    assert.deepEqual([refused.status, refused.retryAfter], [429, '5']);
    assert.match(refused.text, new RegExp(`endUsers.${option}`));
    assert.match(
      await (await fetch(`${gateway.adminUrl}/metrics`)).text(),
      /limited_principal_refusals{principal="eve"/,
    );
    await until('the places are free', async () => (await ask('eve', user, 'late')).status === 200);
  });
}

for (const [kind, bodyOf] of [
  ['with a length', (text) => text],
  ['in chunks', (text) => new Blob([text]).stream()],
]) {
  test(`a large body ${kind} counts as several requests of an end user, and as one of a service`, async (t) => {
    const rateLimit = { principal: { perSecond: 40, burst: 40 } };
    const gateway = await startRunningGateway({ rateLimit }, undefined, undefined, slowPoints);
    t.after(() => gateway.stop());
    gateway.web.respondWith((request, response) => request.resume().on('end', () => response.end()));
    const statusesOf = async (subject, scope) => {
      const headers = { authorization: `Bearer ${await gateway.token({ subject, scope })}` };
      const post = () =>
        fetch(`${gateway.url}/web/graphql`, {
          method: 'POST',
          headers,
          body: bodyOf('x'.repeat(19 * 16_384)),
          duplex: 'half',
        });
      return Array.fromAsync({ length: 3 }, async () => (await post()).status);
    };
    assert.deepEqual(await statusesOf('eve', 'messages:read:rooms/*'), [200, 200, 429]);
    assert.deepEqual(await statusesOf('shop', 'messages:read messages:write'), [200, 200, 200]);
  });
}

test('a body in chunks ends when the rate is used up', async (t) => {
  const rateLimit = { principal: { perSecond: 10, burst: 10 } };
  const gateway = await startRunningGateway({ rateLimit }, undefined, undefined, slowPoints);
  t.after(() => gateway.stop());
  gateway.web.respondWith((request, response) => request.resume().on('end', () => response.end()));
  const headers = { authorization: `Bearer ${await gateway.token({ scope: 'messages:read:rooms/*' })}` };
  const body = new Blob(['x'.repeat(900_000)]).stream();
  const response = await fetch(`${gateway.url}/web/graphql`, { method: 'POST', headers, body, duplex: 'half' });
  assert.deepEqual([response.status, (await response.json()).code], [429, 'RATE_LIMITED']);
});
