import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startRunningGateway } from '@grapevine/gateway/testing/running-gateway.ts';
import { until } from '../../fixtures/until.ts';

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
