import assert from 'node:assert/strict';
import { once } from 'node:events';
import type { IncomingHttpHeaders, IncomingHttpStatusHeader } from 'node:http2';
import { after, before, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Http2Client } from '@grapevine/test/gateway/support/http2-client.ts';
import { type RunningGateway, startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

let gateway: RunningGateway;
let authorization: string;
let client: Http2Client;
before(async () => {
  gateway = await startRunningGateway({ cors: { origins: ['https://app.example'] }, maxBodyBytes: 200_000 });
  authorization = `Bearer ${await gateway.token({ expiresIn: 86_400 })}`;
  client = new Http2Client(gateway.url, { authorization });
});
after(async () => {
  client.close();
  await gateway.stop();
});

test('an upstream gets the same request by both versions', async () => {
  const headers = { 'x-custom': 'ü', cookie: 'a=1; b=2', 'content-type': 'text/plain', host: 'shop.example' };
  const send = { method: 'POST', headers: { ...headers, authorization }, body: 'hello' };
  await fetch(`${gateway.url}/web/x?y=1`, { ...send, headers: { ...send.headers, 'accept-encoding': 'br' } });
  const { host, ...others } = headers;
  await client.ask('/web/x?y=1', { ...others, ':authority': host, 'accept-encoding': 'br' }, 'hello');
  const [first, second] = gateway.web.received.slice(-2);
  assert.ok(first !== undefined && second !== undefined);
  assert.deepEqual([second.method, second.url, second.body], [first.method, first.url, first.body]);
  const ofClient = ['x-custom', 'cookie', 'content-type', 'x-forwarded-for', 'x-forwarded-proto'];
  for (const name of ofClient) assert.equal(second.headers[name], first.headers[name], name);
  assert.equal(second.headers['x-forwarded-host'], 'shop.example');
  assert.equal(Object.keys(second.headers).filter((name) => name.startsWith(':')).length, 0);
});

test('an empty body can end before the token is verified', async () => {
  const token = await gateway.token({ subject: 'new' });
  const stream = client.open('/web/x', { ':method': 'POST', authorization: `Bearer ${token}` }).end();
  const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders & IncomingHttpStatusHeader];
  assert.equal(headers[':status'], 200);
});

test('clients that ask before they send a body are told to send it', async () => {
  for (const [token, status] of [
    [authorization, 200],
    ['Bearer x', 401],
  ] as const) {
    const stream = client.open('/web/x', { ':method': 'POST', authorization: token, expect: '100-continue' });
    let isTold = false;
    stream.once('continue', () => {
      isTold = true;
      stream.end('hello');
    });
    const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders & IncomingHttpStatusHeader];
    assert.equal(headers[':status'], status);
    assert.ok(isTold);
  }
  assert.equal(gateway.web.received.at(-1)?.body, 'hello');
});

test('errors are problem documents', async () => {
  const cases: [status: number, code: string, path: string, headers: Record<string, string>, body?: string][] = [
    [401, 'UNAUTHENTICATED', '/web/x', { authorization: 'Bearer x' }],
    [404, 'NOT_FOUND', '/nowhere', {}],
    [405, 'METHOD_NOT_ALLOWED', '/console/', {}, 'hello'],
    [400, 'BAD_REQUEST', '/web//x', {}],
    [400, 'BAD_REQUEST', '/web/x', { ':authority': 'a', host: 'b' }],
    [413, 'PAYLOAD_TOO_LARGE', '/web/x', {}, 'x'.repeat(300_000)],
    [413, 'PAYLOAD_TOO_LARGE', '/web/x', { 'content-length': '300000' }, 'x'.repeat(300_000)],
    [431, 'HEADERS_TOO_LARGE', '/web/x', { 'x-long': 'x'.repeat(20_000) }],
    [431, 'HEADERS_TOO_LARGE', '/web/x', Object.fromEntries(Array.from({ length: 110 }, (_, i) => [`x-${i}`, 'x']))],
  ];
  for (const [status, code, path, headers, body] of cases) {
    const answer = await client.ask(path, headers, body);
    assert.equal(answer.status, status, answer.body);
    assert.equal(JSON.parse(answer.body).code, code);
  }
});

test('responses without a body, redirects, preflight requests and stored responses', async () => {
  const head = await client.ask('/web/x', { ':method': 'HEAD' });
  assert.deepEqual([head.status, head.body], [200, '']);
  const start = await client.ask('/');
  assert.deepEqual([start.status, start.headers.location], [302, '/console/']);
  const origin = { origin: 'https://app.example', 'access-control-request-method': 'POST' };
  const preflight = await client.ask('/web/x', { ':method': 'OPTIONS', ...origin });
  assert.deepEqual([preflight.status, preflight.headers['access-control-allow-origin']], [204, 'https://app.example']);
  gateway.mobile.respondWith((_request, response) => {
    response.writeHead(200, { 'cache-control': 'max-age=60', etag: '"1"' }).end('stored');
  });
  const anonymous = new Http2Client(gateway.url);
  assert.equal((await anonymous.ask('/mobile/v1/openapi.json')).body, 'stored');
  const again = await anonymous.ask('/mobile/v1/openapi.json');
  assert.match(String(again.headers['cache-status']), /hit/);
  const known = await anonymous.ask('/mobile/v1/openapi.json', { 'if-none-match': '"1"' });
  assert.deepEqual([known.status, known.body], [304, '']);
  anonymous.close();
});

test('one connection carries many event streams and other requests', async () => {
  gateway.web.respondWith((request, response) => {
    if (request.url !== '/web/events') response.end('ok');
    else response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  });
  const streams = Array.from({ length: 100 }, () => client.open('/web/events', { ':method': 'GET' }).end());
  await Promise.all(streams.map((stream) => once(stream, 'data')));
  assert.equal((await client.ask('/web/x')).body, 'ok');
  const before = gateway.web.aborted();
  for (const stream of streams) stream.close();
  await until('the upstream is freed', () => gateway.web.aborted() === before + streams.length);
});

test('a large response arrives as fast as the client reads', async () => {
  const size = 20_000_000;
  let sent = 0;
  gateway.web.respondWith((_request, response) => {
    const more = (): void => {
      while (sent < size) {
        sent += 100_000;
        if (!response.write(Buffer.alloc(100_000))) {
          response.once('drain', more);
          return;
        }
      }
      response.end();
    };
    more();
  });
  const stream = client.open('/web/x', { ':method': 'GET' }).end();
  const [headers] = (await once(stream, 'response')) as [IncomingHttpHeaders];
  assert.equal(headers[':status'], 200);
  assert.equal((await client.ask('/nowhere')).status, 404, 'other requests do not wait');
  assert.ok(sent < size, 'the upstream waits for the client');
  let received = 0;
  for await (const chunk of stream) received += (chunk as Buffer).length;
  assert.equal(received, size);
});

test('with `http2: false`, the gateway speaks only HTTP/1.1', async () => {
  const old = await startRunningGateway({ http2: false });
  const wrong = new Http2Client(old.url);
  await new Promise((resolve) => wrong.session.once('close', resolve));
  assert.equal((await old.fetch('/web/x')).status, 200);
  await old.stop();
});

test('requests that are on their way when the gateway stops are served, and event streams end', async () => {
  const stopping = await startRunningGateway({ drainMs: 60_000 });
  stopping.web.respondWith((request, response) => {
    const type = request.url === '/web/events' ? 'text/event-stream' : 'text/plain';
    response.writeHead(200, { 'content-type': type }).flushHeaders();
    if (type === 'text/plain') response.end('whole');
  });
  const last = new Http2Client(stopping.url, { authorization: `Bearer ${await stopping.token({})}` });
  assert.equal((await last.ask('/web/x')).body, 'whole');
  const stopped = stopping.stop();
  const [message, events] = await Promise.all([last.ask('/web/x', {}, 'a message'), last.ask('/web/events')]);
  assert.deepEqual([message.body, events.body], ['whole', ': the server goes away\n\n']);
  await stopped;
  last.close();
});
