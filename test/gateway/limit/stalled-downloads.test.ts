import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect as connectHttp2 } from 'node:http2';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { until } from '../../fixtures/until.ts';
import { startRunningGateway } from '../support/running-gateway.ts';

const [hoarder, other] = ['192.0.2.1', '192.0.2.2'];
const chunk = Buffer.alloc(64 * 1024);

async function start(t: TestContext, settings = {}, route = {}) {
  const gateway = await startRunningGateway({
    ipAccess: { trustedProxies: ['127.0.0.1'] },
    extraRoutes: [{ name: 'files', path: '/files/**', upstream: 'web', scopes: 'public', ...route }],
    ...settings,
  });
  t.after(() => gateway.stop());
  gateway.web.respondWith(({ url }, response) => {
    if (url === '/files/small') return void response.end('small');
    if (url === '/files/quiet') return void response.write('the upstream is slow');
    const write = () => response.write(chunk);
    response.on('drain', write);
    write();
  });
  const statusFor = async (address: string) => {
    const response = await fetch(`${gateway.url}/files/small`, { headers: { 'x-forwarded-for': address } });
    await response.text();
    return response.status;
  };
  /** Opens downloads by HTTP/1.1, and stops reading after their first bytes. */
  const download = async (path: string, ...addresses: string[]) => {
    for (const address of addresses) {
      const socket = connect(gateway.port, '127.0.0.1').on('error', () => {});
      t.after(() => socket.destroy());
      socket.write(`GET /files/${path} HTTP/1.1\r\nhost: a\r\nx-forwarded-for: ${address}\r\n\r\n`);
      await once(socket, 'readable');
    }
  };
  return { gateway, statusFor, download };
}

for (const [limit, settings, route] of [
  ['the process', { load: { maxInFlight: 3, maxLoopDelayMs: 60_000 } }],
  ['an instance', { upstreamMaxInFlight: 3 }],
  ['a route', {}, { maxInFlight: 3 }],
]) {
  test(`at the limit of ${limit}, one stalled download of an address makes room for another address`, async (t) => {
    const { gateway, statusFor, download } = await start(t, settings, route);
    await download('endless', hoarder, hoarder, hoarder);
    assert.equal(await statusFor(other), 503, 'they have only just begun');
    const isAdmitted = async () => {
      gateway.clock.advance(1_000);
      assert.equal(await statusFor(hoarder), 503);
      return (await statusFor(other)) === 200;
    };
    await until('the other address is admitted', isAdmitted, 10_000);
    assert.equal(await statusFor(other), 200);
    await until('one download has ended', () => gateway.web.aborted() === 1);
  });
}

test('by HTTP/2, a client can stall even small responses, and these make room too', async (t) => {
  const { gateway, statusFor } = await start(t, {}, { maxInFlight: 2 });
  const session = connectHttp2(gateway.url, { settings: { initialWindowSize: 0 } }).on('error', () => {});
  t.after(() => session.destroy());
  await once(session, 'localSettings');
  const errors = [];
  for (const address of [hoarder, hoarder]) {
    const stream = session.request({ ':path': '/files/small', 'x-forwarded-for': address });
    stream.on('error', ({ code }) => errors.push(code));
    await once(stream, 'response');
  }
  assert.equal(await statusFor(other), 503);
  gateway.clock.advance(2_000);
  assert.deepEqual([await statusFor(hoarder), await statusFor(other)], [503, 200]);
  await until('one download is reset', () => errors.join() === 'ERR_HTTP2_STREAM_ERROR', 5_000);
});

for (const [what, path, addresses] of [
  ['that wait for their upstream', 'quiet', [hoarder, hoarder]],
  ['of addresses that have only one', 'endless', [hoarder, '192.0.2.3']],
]) {
  test(`downloads ${what} keep their places`, async (t) => {
    const { gateway, statusFor, download } = await start(t, {}, { maxInFlight: 2 });
    await download(path, ...addresses);
    for (let round = 0; round < 20; round++) {
      gateway.clock.advance(2_000);
      assert.equal(await statusFor(other), 503);
    }
  });
}
