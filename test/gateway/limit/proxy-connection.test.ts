import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect } from 'node:net';
import { type TestContext, test } from 'node:test';
import { until } from '../../fixtures/until.ts';
import { Http2Client } from '../support/http2-client.ts';
import { frame, frameTypes, headersFrame, openFrames } from '../support/http2-frames.ts';
import { startRunningGateway } from '../support/running-gateway.ts';

async function start(t: TestContext, settings: object = { ipAccess: { trustedProxies: ['127.0.0.1'] } }) {
  const gateway = await startRunningGateway({ ...settings });
  t.after(() => gateway.stop());
  return gateway;
}

const get = (path: string) => ({ ':method': 'GET', ':scheme': 'http', ':authority': 'a', ':path': path });
const cancel = Uint8Array.of(0, 0, 0, constants.NGHTTP2_CANCEL);
const ping = frame(frameTypes.ping, new Uint8Array(8));

for (const [what, framesOf] of Object.entries({
  'cancelled requests': (stream) => [headersFrame(stream, get('/x')), frame(frameTypes.reset, cancel, stream)],
  'malformed requests': (stream) => [headersFrame(stream, { ...get('/x'), te: 'gzip' })],
  PINGs: () => Array(20).fill(ping),
})) {
  test(`the connection of a trusted proxy outlasts the ${what} of many clients`, async (t) => {
    const gateway = await start(t);
    const { socket, closed } = openFrames(gateway.port);
    t.after(() => socket.destroy());
    let received = '';
    socket.on('data', (chunk) => {
      received += chunk.toString('latin1');
    });
    for (let stream = 1, round = 10; round < 70; round++) {
      const mark = `round ${round}`;
      const frames = Array.from({ length: 25 }, () => framesOf(2 * stream++ - 1)).flat();
      socket.write(Buffer.concat([...frames, frame(frameTypes.ping, Buffer.from(mark))]));
      while (!received.includes(mark) && !socket.destroyed) await Promise.race([once(socket, 'data'), closed]);
      assert.ok(!socket.destroyed, `closed in ${mark}`);
    }
  });
}

test('clients of a trusted proxy that do not read leave its connection usable for others', async (t) => {
  const gateway = await start(t);
  const page = Buffer.alloc(1_000_000);
  gateway.web.respondWith((_request, response) =>
    response.writeHead(200, { 'cache-control': 'public, max-age=60', 'content-length': page.length }).end(page),
  );
  const proxy = new Http2Client(gateway.url);
  t.after(() => proxy.close());
  await proxy.ask('/console/large');
  for (let count = 0; count < 25; count++) {
    await once(
      proxy.session.request({ ':path': '/console/large' }).on('error', () => {}),
      'response',
    );
  }
  assert.equal((await proxy.ask('/')).status, 302);
});

for (const limit of ['maxConnections', 'maxConnectionsPerAddress']) {
  test(`connections above ${limit} cause one warning in ten seconds`, async (t) => {
    const gateway = await start(t, { [limit]: 1 });
    const open = () => connect(gateway.port, '127.0.0.1').on('error', () => {});
    const first = open();
    t.after(() => first.destroy());
    first.write('GET / HTTP/1.1\r\nhost: a\r\n\r\n');
    await once(first, 'data');
    for (const ms of [0, 9_999, 1]) {
      gateway.clock.advance(ms);
      await once(open(), 'close');
    }
    const addresses = gateway.logs.filter((line) => line.limit === `gateway.${limit}`).map(({ address }) => address);
    assert.deepEqual(addresses, ['127.0.0.1', '127.0.0.1']);
  });
}

test('too many pipelined requests cause a warning', async (t) => {
  const gateway = await start(t, {});
  gateway.web.respondWith(() => {});
  const socket = connect(gateway.port, '127.0.0.1').on('error', () => {});
  t.after(() => socket.destroy());
  socket.write('GET /console/ HTTP/1.1\r\nhost: a\r\n\r\n'.repeat(1_100));
  await until('a warning', () => gateway.logs.some(({ limit }) => limit === 'pipelined requests'), 5_000);
});
