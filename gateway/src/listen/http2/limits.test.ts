import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants } from 'node:http2';
import { after, afterEach, before, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Http2Client } from '@grapevine/test/gateway/support/http2-client.ts';
import { frame, frameTypes, headersFrame, openFrames } from '@grapevine/test/gateway/support/http2-frames.ts';
import { type RunningGateway, startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

const calm = constants.NGHTTP2_ENHANCE_YOUR_CALM;
let gateway: RunningGateway;
let authorization: string;
let client: Http2Client;
before(async () => {
  gateway = await startRunningGateway({ requestTimeoutMs: 300 });
  authorization = `Bearer ${await gateway.token({ expiresIn: 86_400 })}`;
});
after(() => gateway.stop());
afterEach(async () => {
  client?.close();
  // Whatever a client does, others are served.
  const other = new Http2Client(gateway.url, { authorization });
  assert.equal((await other.ask('/web/x')).status, 200);
  other.close();
});

/** A request for the start page: literal fields for GET, http and `/` (RFC 7541 section 6.1). */
const head = Uint8Array.of(0x82, 0x86, 0x84);
const endHeaders = 4;

test('a client that starts and cancels requests without end is disconnected', async () => {
  const { socket, closed } = openFrames(gateway.port);
  const cancel = new Uint8Array([0, 0, 0, constants.NGHTTP2_CANCEL]);
  for (let stream = 1; stream < 4_000; stream += 2) {
    socket.write(frame(frameTypes.headers, head, stream, endHeaders));
    socket.write(frame(frameTypes.reset, cancel, stream));
  }
  assert.notEqual(await closed, constants.NGHTTP2_NO_ERROR);
  await until('a warning', () => gateway.logs.some(({ limit }) => String(limit).includes('cancelled requests')));
});

test('a request that expects 100 Continue may be reset at once, with any code', async () => {
  const { socket, closed } = openFrames(gateway.port);
  const headers = { ':method': 'POST', ':scheme': 'http', ':authority': 'a', ':path': '/', expect: '100-continue' };
  for (const [index, code] of [constants.NGHTTP2_NO_ERROR, constants.NGHTTP2_CANCEL].entries()) {
    const stream = 2 * index + 1;
    socket.write(headersFrame(stream, headers));
    socket.write(frame(frameTypes.reset, Uint8Array.of(0, 0, 0, code), stream));
  }
  await once(socket, 'data');
  socket.end();
  await closed;
});

test('requests that are cancelled while their caller is authenticated do not count as open', async () => {
  client = new Http2Client(gateway.url);
  await once(client.session, 'remoteSettings');
  for (let count = 0; count < 100; count++) {
    const token = await gateway.token({ subject: `caller-${count}` });
    const stream = client.open('/web/x', { ':method': 'GET', authorization: `Bearer ${token}` }).end();
    await new Promise((resolve) => setImmediate(resolve));
    stream.close(constants.NGHTTP2_CANCEL);
  }
  await until('no request is open', async () => {
    const { load } = (await (await fetch(`${gateway.adminUrl}/limits`)).json()) as { load: { inFlight: number } };
    return load.inFlight === 0;
  });
});

const floods: [name: string, one: Buffer][] = [
  ['PING', frame(frameTypes.ping, new Uint8Array(8))],
  ['SETTINGS', frame(frameTypes.settings)],
];
for (const [name, one] of floods) {
  test(`${name} frames without end`, async () => {
    const { socket, closed } = openFrames(gateway.port);
    const some = Buffer.concat(Array.from({ length: 500 }, () => one));
    // Waits for responses, because Node itself disconnects clients that do not read them.
    socket.on('data', () => socket.write(some));
    assert.equal(await closed, calm);
    await until('a warning', () => gateway.logs.some(({ limit }) => limit === 'PING and SETTINGS frames'));
  });
}

test('headers that never end', async () => {
  const { socket, closed } = openFrames(gateway.port);
  socket.write(frame(frameTypes.headers, new Uint8Array(), 1));
  for (let count = 0; count < 100; count++) socket.write(frame(frameTypes.continuation, new Uint8Array(), 1));
  assert.notEqual(await closed, constants.NGHTTP2_NO_ERROR);
});

test('bytes that are not HTTP/2 after the first ones', async () => {
  const { socket, closed } = openFrames(gateway.port);
  socket.write('GET / HTTP/1.1\r\n\r\n'.repeat(1_000));
  assert.notEqual(await closed, constants.NGHTTP2_NO_ERROR);
});

test('requests beyond the limit of a connection are refused', async () => {
  const { socket, closed } = openFrames(gateway.port);
  for (let stream = 1; stream < 4_000; stream += 2) socket.write(frame(frameTypes.headers, head, stream, endHeaders));
  assert.notEqual(await closed, constants.NGHTTP2_NO_ERROR);
});

test('an address cannot use up the open requests of all clients', async () => {
  const small = await startRunningGateway({ maxConnectionsPerAddress: 5 });
  small.web.respondWith((_request, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  });
  client = new Http2Client(small.url, { authorization: `Bearer ${await small.token()}` });
  const streams = Array.from({ length: 5 }, () => client.open('/web/events', { ':method': 'GET' }).end());
  await Promise.all(streams.map((stream) => once(stream, 'data')));
  const { status, body } = await client.ask('/web/x');
  assert.deepEqual([status, JSON.parse(body).code], [429, 'RATE_LIMITED']);
  client.close();
  await small.stop();
});

test('a body that stops arriving gets 408', async () => {
  client = new Http2Client(gateway.url, { authorization });
  const stream = client.open('/web/x', { ':method': 'POST' });
  stream.write('hel');
  const [headers] = await once(stream, 'response');
  assert.equal(headers[':status'], 408);
});

for (const length of [10, 100_000]) {
  test(`a request is not executed if the rest of its ${length} bytes arrives after its 408`, async () => {
    client = new Http2Client(gateway.url, { authorization });
    const path = `/web/late-${length}`;
    const stream = client.open(path, { ':method': 'POST', 'content-length': String(length) });
    stream.write('x'.repeat(length - 5));
    const [headers] = await once(stream, 'response');
    assert.equal(headers[':status'], 408);
    await new Promise((resolve) => stream.resume().end('xxxxx').once('close', resolve));
    await client.ask('/web/x');
    assert.equal(gateway.web.received.filter(({ url }) => url === path).length, 0);
  });
}

test('idle connections are closed', async () => {
  const impatient = await startRunningGateway({ idleConnectionMs: 1_000 });
  client = new Http2Client(impatient.url, { authorization: `Bearer ${await impatient.token()}` });
  assert.equal((await client.ask('/web/x')).status, 200);
  await new Promise((resolve) => client.session.once('close', resolve));
  assert.equal(client.goaways[0], constants.NGHTTP2_NO_ERROR);
  await impatient.stop();
});
