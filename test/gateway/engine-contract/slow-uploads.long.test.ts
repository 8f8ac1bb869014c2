import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, request } from 'node:http';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { until } from '../../fixtures/until.ts';
import { engines, startRunningGateway } from '../support/running-gateway.ts';

const requestTimeoutMs = 2_000;

/** Starts an upload, and returns it with the promise of its status. */
async function upload(t, engine, protocol, timeoutMs = requestTimeoutMs) {
  const store = createServer((incoming, response) => incoming.resume().once('end', () => response.end()));
  await once(store.listen(0, '127.0.0.1'), 'listening');
  const gateway = await startRunningGateway({
    requestTimeoutMs: timeoutMs,
    upstreams: { files: [`http://127.0.0.1:${store.address().port}`] },
    extraRoutes: [{ name: 'files', path: '/file', upstream: 'files', scopes: 'public', maxBodyBytes: 2 ** 40, engine }],
  });
  const session = protocol === 'HTTP/2' ? connect(gateway.url).on('error', () => {}) : undefined;
  const body =
    session?.request({ ':method': 'PUT', ':path': '/file' }) ?? request(`${gateway.url}/file`, { method: 'PUT' });
  t.after(async () => {
    (session ?? body).destroy();
    await gateway.stop();
    store.close().closeAllConnections();
  });
  body.on('error', () => {});
  return { body, status: once(body, 'response').then(([head]) => head.statusCode ?? head[':status']) };
}

/** Writes `bytes` ten times in each period of the timeout. Counting them keeps the pace of a busy process. */
function sendSlowly(t, body, bytes, periods, then = () => {}) {
  let writes = 0;
  const timer = setInterval(() => {
    if (++writes <= 10 * periods) return void body.write(Buffer.alloc(bytes));
    clearInterval(timer);
    then();
  }, requestTimeoutMs / 10);
  t.after(() => clearInterval(timer));
}

const senders = {
  'a steady upload outlasts the timeout': [200, (t, body) => sendSlowly(t, body, 20_000, 3.5, () => body.end())],
  'an upload that stalls later gets 408': [408, (t, body) => sendSlowly(t, body, 20_000, 2.5)],
  'an upload that trickles gets 408': [408, (t, body) => sendSlowly(t, body, 10, Infinity)],
};

test('slow uploads', { concurrency: true }, async (t) => {
  const cases = engines.flatMap((engine) => ['HTTP/1.1', 'HTTP/2'].map((protocol) => [engine, protocol]));
  const running = cases.flatMap(([engine, protocol]) =>
    Object.entries(senders).map(([name, [expected, send]]) =>
      t.test(`${name}: ${engine}, ${protocol}`, async (t) => {
        const { body, status } = await upload(t, engine, protocol);
        body.write(Buffer.alloc(100_000));
        send(t, body);
        assert.equal(await status, expected);
      }),
    ),
  );
  await Promise.all(running);
});

for (const engine of engines) {
  test(`a route may allow more than 64 MiB: ${engine}`, async (t) => {
    const { body, status } = await upload(t, engine, 'HTTP/1.1', 600_000);
    const mebibyte = Buffer.alloc(2 ** 20);
    for (let count = 0; count < 80; count++) if (!body.write(mebibyte)) await once(body, 'drain');
    body.end();
    assert.equal(await status, 200);
  });
}

test('an address cannot keep all places with uploads that outlast the timeout', async (t) => {
  const gateway = await startRunningGateway({
    requestTimeoutMs,
    ipAccess: { trustedProxies: ['127.0.0.1'] },
    extraRoutes: [
      { name: 'files', path: '/file', upstream: 'web', scopes: 'public', maxBodyBytes: 2 ** 40, maxInFlight: 2 },
    ],
  });
  t.after(() => gateway.stop());
  for (let count = 0; count < 2; count++) {
    const body = request(`${gateway.url}/file`, { method: 'PUT', headers: { 'x-forwarded-for': '192.0.2.1' } });
    body.on('error', () => {}).write(Buffer.alloc(100_000));
    t.after(() => body.destroy());
    sendSlowly(t, body, 20_000, Infinity);
  }
  await until('both uploads have their places', () => gateway.web.started() === 2);
  await until('another address is admitted', async () => {
    gateway.clock.advance(1_000);
    return (await fetch(`${gateway.url}/file`, { headers: { 'x-forwarded-for': '192.0.2.2' } })).status === 200;
  });
  await until('one upload has ended', () => gateway.web.aborted() === 1);
});
