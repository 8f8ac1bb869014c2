import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { after, before, test } from 'node:test';
import { partialFailureHeader } from '@grapevine/shared/contracts/headers.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import {
  EchoClient,
  type EchoServer,
  echoMethod,
  startEchoServer,
  trailersOf,
} from '@grapevine/test/gateway/support/echo-calls.ts';
import { Http2Client } from '@grapevine/test/gateway/support/http2-client.ts';
import { type RunningGateway, startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';
import { status } from '@grpc/grpc-js';

const scopes = { read: 'messages:read', write: 'messages:write' };
let upstream: EchoServer;
let gateway: RunningGateway;
let client: EchoClient;
let authorization: string;
before(async () => {
  upstream = await startEchoServer();
  gateway = await startRunningGateway({
    upstreams: { rpc: [upstream.url] },
    routes: [{ name: 'rpc', path: '/test.Echo/**', upstream: 'rpc', engine: 'http2', scopes }],
    maxBodyBytes: 100_000,
  });
  client = new EchoClient(gateway.port);
  authorization = `Bearer ${await gateway.token({ expiresIn: 86_400 })}`;
});
after(async () => {
  client.close();
  await gateway.stop();
  upstream.stop();
});

test('a call with one message gets its response, metadata and trailers', async () => {
  upstream.respondWith((call) => {
    call.sendMetadata(trailersOf({ first: 'yes' }));
    call.on('data', (message) => call.write(message));
    call.on('end', () => call.end(trailersOf({ last: 'yes' })));
  });
  const call = client.call({ authorization, custom: 'value' });
  call.stream.end(Buffer.from('hello'));
  const { code, metadata } = await call.status;
  assert.deepEqual([code, metadata.get('last'), call.messages], [status.OK, ['yes'], ['hello']]);
  const received = upstream.calls.at(-1)?.metadata;
  assert.deepEqual(received?.get('custom'), ['value']);
  assert.equal(gateway.identities.verify(String(received?.get('grapevine-identity')[0])).subject, 'alice');
});

test('errors of the upstream arrive unchanged', async () => {
  upstream.respondWith((call) => {
    call.emit('error', { code: status.FAILED_PRECONDITION, details: 'größer', metadata: trailersOf({ why: 'x' }) });
  });
  const call = client.call({ authorization });
  call.stream.end();
  const { code, details, metadata } = await call.status;
  assert.deepEqual([code, details, metadata.get('why')], [status.FAILED_PRECONDITION, 'größer', ['x']]);
});

test('both sides can send messages at any time', async () => {
  upstream.respondWith((call) => {
    call.on('data', (message) => call.write(Buffer.from(`${message} back`)));
    call.on('end', () => call.end());
  });
  const call = client.call({ authorization });
  for (const word of ['one', 'two', 'three']) {
    const before = call.messages.length;
    call.stream.write(Buffer.from(word));
    await until('the response to this message has arrived', () => call.messages.length > before);
  }
  call.stream.end();
  assert.equal((await call.status).code, status.OK);
  assert.deepEqual(call.messages, ['one back', 'two back', 'three back']);
});

test('a cancelled call is cancelled at the upstream', async () => {
  upstream.respondWith((call) => call.write(Buffer.from('begun')));
  const before = upstream.cancelled();
  const call = client.call({ authorization });
  await until('it has begun', () => call.messages.length === 1);
  call.stream.cancel();
  await until('the upstream knows', () => upstream.cancelled() === before + 1);
});

test('errors of the gateway are statuses of gRPC, with the code of the catalogue', async () => {
  const call = client.call({});
  call.stream.end(Buffer.from('hello'));
  const { code, details, metadata } = await call.status;
  assert.equal(code, status.UNAUTHENTICATED, details);
  assert.match(details, /Send a token/);
  assert.match(String(metadata.get('grpc-status-details-bin')[0]), /UNAUTHENTICATED/);
});

test('errors of the gateway reach clients of Connect and gRPC-Web with their reason', async () => {
  const call = async (types: Record<string, string>) => {
    const headers = { authorization: 'Bearer x', ...types };
    const response = await gateway.fetch('/test.Echo/Call', { method: 'POST', headers, body: '{}' });
    return { status: response.status, type: response.headers.get('content-type'), bytes: await response.bytes() };
  };
  const textOf = (bytes: Uint8Array): string => {
    assert.equal(Buffer.from(bytes).readUInt32BE(1), bytes.length - 5);
    return Buffer.from(bytes.subarray(5)).toString();
  };
  const check = (error: { code: string; message: string; details: { type: string; debug: object }[] }): void => {
    assert.equal(error.code, 'unauthenticated');
    assert.match(error.message, /not a well-formed/);
    assert.equal(error.details[0]?.type, 'grapevine.v1.ErrorDetail');
    assert.match(JSON.stringify(error.details[0]?.debug), /"code":"UNAUTHENTICATED".*"hint":"Send a valid/);
  };
  const one = await call({ 'content-type': 'application/proto', 'connect-protocol-version': '1' });
  assert.deepEqual([one.status, one.type], [401, 'application/json']);
  check(JSON.parse(Buffer.from(one.bytes).toString()));
  const stream = await call({ 'content-type': 'application/connect+proto', 'connect-protocol-version': '1' });
  assert.deepEqual([stream.status, stream.type, stream.bytes[0]], [200, 'application/connect+proto', 0x02]);
  check(JSON.parse(textOf(stream.bytes)).error);
  const web = await call({ 'content-type': 'application/grpc-web+proto' });
  assert.deepEqual([web.status, web.type, web.bytes[0]], [200, 'application/grpc-web+proto', 0x80]);
  assert.match(
    textOf(web.bytes),
    /^grpc-status: 16\r\ngrpc-message: .*not a well-formed.*\r\ngrpc-status-details-bin: \S+\r\n$/,
  );
  const plain = await call({ 'content-type': 'application/json' });
  assert.deepEqual([plain.status, plain.type], [401, 'application/problem+json']);
});

test('a call ends at the deadline of its client, also at the upstream', async () => {
  upstream.respondWith(() => {});
  const before = upstream.cancelled();
  const call = client.call({ authorization }, new Date(Date.now() + 200));
  assert.equal((await call.status).code, status.DEADLINE_EXCEEDED);
  await until('the upstream knows', () => upstream.cancelled() === before + 1);
});

test('the limit for bodies applies to each message', async () => {
  upstream.respondWith((call) => {
    let bytes = 0;
    call.on('data', (message: Buffer) => {
      bytes += message.length;
    });
    call.on('end', () => call.end(trailersOf({ bytes: String(bytes) })));
  });
  const many = client.call({ authorization });
  for (let count = 0; count < 20; count++) many.stream.write(Buffer.alloc(90_000));
  many.stream.end();
  const { code, metadata } = await many.status;
  assert.deepEqual([code, metadata.get('bytes')], [status.OK, ['1800000']]);
  const large = client.call({ authorization });
  large.stream.end(Buffer.alloc(110_000));
  assert.equal((await large.status).code, status.RESOURCE_EXHAUSTED);
});

test('the upstream waits for a client that reads slowly', async () => {
  let written = 0;
  upstream.respondWith((call) => {
    const more = (): void => {
      do written++;
      while (call.write(Buffer.alloc(10_000)) && written < 2_000);
      if (written < 2_000) call.once('drain', more);
      else call.end();
    };
    more();
  });
  const call = client.call({ authorization });
  call.stream.pause();
  call.stream.end();
  await until('something was written', () => written > 0);
  // A round trip through the same gateway gives the rest time to arrive.
  assert.equal((await gateway.fetch('/nowhere')).status, 404);
  assert.ok(written < 2_000);
  call.stream.resume();
  assert.equal((await call.status).code, status.OK);
  assert.equal(call.messages.length, 2_000);
});

test('the access log and the metrics contain the status of the call', async () => {
  const failedCalls = async () => {
    const metrics = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
    return Number(/request_seconds_count\{[^}]*rpc[^}]*5xx[^}]*\} (\d+)/.exec(metrics)?.[1] ?? 0);
  };
  // An earlier call has failed too if the gateway noticed its deadline before its client did.
  const earlier = await failedCalls();
  upstream.respondWith((call) => void call.emit('error', { code: status.UNAVAILABLE, details: 'x' }));
  const call = client.call({ authorization });
  call.stream.end();
  assert.equal((await call.status).code, status.UNAVAILABLE);
  await until('it was logged', () => gateway.logs.some(({ grpcStatus }) => grpcStatus === '14'));
  assert.equal(await failedCalls(), earlier + 1);
});

test('calls that fail only because work queues lack their voters do not open the breaker', async () => {
  const metadata = trailersOf({ [partialFailureHeader]: '1' });
  upstream.respondWith((call) => call.emit('error', { code: status.UNAVAILABLE, details: 'no quorum', metadata }));
  for (let count = 0; count < 40; count++) {
    const call = client.call({ authorization });
    call.stream.end();
    const { details, metadata: received } = await call.status;
    assert.deepEqual([details, received.get(partialFailureHeader)], ['no quorum', []]);
  }
});

test('when the gateway stops, calls end with a status that lets clients continue elsewhere', async () => {
  upstream.respondWith((call) => call.write(Buffer.from('begun')));
  const stopping = await startRunningGateway({
    upstreams: { rpc: [upstream.url] },
    routes: [{ name: 'rpc', path: '/test.Echo/**', upstream: 'rpc', engine: 'http2', scopes: 'public' }],
    drainMs: 30_000,
  });
  const other = new EchoClient(stopping.port);
  const call = other.call({});
  await until('it has begun', () => call.messages.length === 1);
  const stopped = stopping.stop();
  assert.equal((await call.status).code, status.UNAVAILABLE);
  await stopped;
  other.close();
});

test('a call that the gateway ends is cancelled at the upstream, although its client keeps sending', async (t) => {
  const own = await startRunningGateway({
    upstreams: { rpc: [upstream.url] },
    routes: [{ name: 'rpc', path: '/test.Echo/**', upstream: 'rpc', engine: 'http2', scopes }],
  });
  const http2 = new Http2Client(own.url, { authorization: `Bearer ${await own.token({ expiresIn: 60 })}` });
  t.after(() => own.stop());
  const received = [];
  upstream.respondWith((call) => {
    call.write(Buffer.from('begun'));
    call.on('data', (message) => received.push(String(message)));
  });
  const before = upstream.cancelled();
  const stream = http2.open(echoMethod, { ':method': 'POST', 'content-type': 'application/grpc' });
  await once(stream, 'data');
  own.clock.advance(3_600_000);
  await once(stream, 'trailers');
  stream.write(Buffer.from([0, 0, 0, 0, 4, ...Buffer.from('late')]));
  await until('the upstream knows', () => upstream.cancelled() === before + 1);
  http2.close();
  assert.deepEqual(received, []);
});

test('a call whose client has stalled is cancelled at the upstream', async (t) => {
  const own = await startRunningGateway({
    upstreams: { rpc: [upstream.url] },
    routes: [{ name: 'rpc', path: '/test.Echo/**', upstream: 'rpc', engine: 'http2', scopes: 'public' }],
    requestTimeoutMs: 3_000,
  });
  t.after(() => own.stop());
  const sockets = [];
  const proxy = createServer((socket) => {
    const onward = connect(own.port, '127.0.0.1');
    sockets.push(socket, onward);
    socket.pipe(onward).pipe(socket);
  }).listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const clients = [new EchoClient(own.port), new EchoClient(proxy.address().port)];
  t.after(() => {
    for (const one of [...clients, proxy]) one.close();
    for (const socket of sockets) socket.destroy();
  });
  upstream.respondWith((call) => {
    call.write(Buffer.from('begun'));
    call.on('data', (message) => call.write(message));
  });
  const before = upstream.cancelled();
  const [healthy, stalled] = clients.map((one) => one.call({}));
  await until('both have begun', () => healthy.messages.length + stalled.messages.length === 2);
  for (const socket of sockets) socket.unpipe();
  await until('the upstream knows', () => upstream.cancelled() === before + 1);
  healthy.stream.write(Buffer.from('still here'));
  await until('the other call continues', () => healthy.messages.length === 2);
  healthy.stream.cancel();
});

test('an upstream that cannot be reached is reported as unavailable', async () => {
  const port = await lastingPort();
  const alone = await startRunningGateway({
    upstreams: { rpc: [`http://127.0.0.1:${port}`] },
    routes: [{ name: 'rpc', path: '/test.Echo/**', upstream: 'rpc', engine: 'http2', scopes: 'public' }],
  });
  const other = new EchoClient(alone.port);
  const call = other.call({});
  call.stream.end(Buffer.from('hello'));
  const { code, details } = await call.status;
  assert.deepEqual([code, details], [status.UNAVAILABLE, 'The service behind the gateway cannot be reached.']);
  other.close();
  await alone.stop();
});

test('a call that a proxy forwards by HTTP/1.1 is rejected with the reason, and does not reach the upstream', async () => {
  const before = upstream.calls.length;
  const headers = { authorization, 'content-type': 'application/grpc' };
  const response = await gateway.fetch('/test.Echo/Call', { method: 'POST', headers });
  assert.equal(response.headers.get('grpc-status'), String(status.INVALID_ARGUMENT));
  assert.match(response.headers.get('grpc-message') ?? '', /configure the proxy in front of the gateway/);
  assert.equal(
    response.headers.get('content-length'),
    '0',
    'or proxies send the status where clients do not look for it',
  );
  assert.equal(upstream.calls.length, before);
});

test('headers that HTTP/2 does not allow are not forwarded', async () => {
  upstream.respondWith((call) => call.end());
  const headers = { 'content-type': 'application/grpc-web', 'http2-settings': 'AAMAAABk', te: 'x' };
  const response = await gateway.fetch('/test.Echo/Call', { method: 'POST', headers });
  assert.equal(response.headers.get('grpc-status'), '0');
});

test('a service that does not respond is unavailable', async () => {
  upstream.respondWith(() => {});
  const route = {
    name: 'rpc',
    path: '/test.Echo/**',
    upstream: 'rpc',
    engine: 'http2',
    scopes: 'public',
    timeoutMs: 100,
  };
  const impatient = await startRunningGateway({ upstreams: { rpc: [upstream.url] }, routes: [route] });
  const other = new EchoClient(impatient.port);
  const call = other.call({});
  call.stream.end();
  assert.equal((await call.status).code, status.UNAVAILABLE);
  other.close();
  await impatient.stop();
});
