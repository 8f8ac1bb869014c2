import assert from 'node:assert/strict';
import { type TestContext, test } from 'node:test';
import { until } from '../../fixtures/until.ts';
import { startRunningGateway } from '../support/running-gateway.ts';

/** Starts a gateway behind a proxy. Of its 40 places for streams, a principal must leave 4 free, and an address 2. */
async function start(t: TestContext) {
  const gateway = await startRunningGateway({
    load: { maxStreams: 40, maxLoopDelayMs: 60_000 },
    ipAccess: { trustedProxies: ['127.0.0.1'] },
  });
  t.after(() => gateway.stop());
  gateway.web.respondWith(({ url }, response) => {
    if (url === '/web/events') response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
    else response.end('{}');
  });
  // Unreferenced responses would be closed by the garbage collector.
  const responses: Response[] = [];
  const open = async (subject, address, { accept = 'text/event-stream', path = '/web/events', scope } = {}) => {
    const authorization = `Bearer ${await gateway.token({ subject, scope })}`;
    const response = await gateway.fetch(path, { headers: { authorization, accept, 'x-forwarded-for': address } });
    responses.push(response);
    return response;
  };
  const streams = async () => (await (await fetch(`${gateway.adminUrl}/limits`)).json()).load.streams;
  return { gateway, open, streams };
}

test('a service that never closes its streams leaves the last tenth to others, also at its address', async (t) => {
  const { gateway, open, streams } = await start(t);
  const leaked = await Promise.all(Array.from({ length: 45 }, () => open('shop', '192.0.2.1')));
  assert.equal(await streams(), 36);
  const refused = await open('shop', '192.0.2.2');
  assert.deepEqual([refused.status, refused.headers.get('retry-after')], [429, '5']);
  assert.match(await refused.text(), /this principal.*gateway\.load\.maxStreams/);
  const metrics = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
  assert.match(metrics, /limited_principal_refusals{principal="shop",limit="gateway.load.maxStreams"/);

  // Only its response shows that this is a stream.
  const unannounced = await open('shop', '192.0.2.1', { accept: '*/*' });
  await unannounced.text();
  assert.equal((await open('shop', '192.0.2.1', { accept: '*/*', path: '/web/x' })).status, 200);
  assert.equal((await open('ada', '192.0.2.1')).status, 200);
  assert.equal(await streams(), 37);

  for (const { body } of leaked) await body.cancel();
  await until('its places are free', async () => (await streams()) === 1);
  assert.equal((await open('shop', '192.0.2.1')).status, 200);
});

test('many accounts at a forwarded address leave the last twentieth to operators and other addresses', async (t) => {
  const { open, streams } = await start(t);
  for (let n = 0; n < 38; n++) assert.equal((await open(`user ${n}`, '192.0.2.1')).status, 200);
  const refused = await open('one more', '192.0.2.1');
  assert.equal(refused.status, 429);
  assert.match(await refused.text(), /this address/);
  assert.equal((await open('op', '192.0.2.1', { scope: 'messages:read cluster:read' })).status, 200);
  assert.equal((await open('ada', '192.0.2.2')).status, 200);
  assert.equal(await streams(), 40);
});
