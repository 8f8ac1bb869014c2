import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { connect } from 'node:net';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { Registry } from '@prometheus-io/client';
import { identityHeader } from '../contracts/headers.ts';
import { listen } from '../http/listen.ts';
import { IdentitySigner } from '../identity/identity.ts';
import { systemClock } from '../ports/clock.ts';
import { PacedRequests } from './paced-requests.ts';

const key = new Uint8Array(32);
const signer = new IdentitySigner({ signing: key, verifying: [key] }, 'bff', systemClock);

function requestFor(path, subject, scopes = ['messages:read']) {
  return `GET ${path} HTTP/1.1\r\nhost: bff\r\n${identityHeader}: ${signer.sign({ subject, scopes })}\r\n\r\n`;
}

/**
 * Sends a request of each of `callers` at once; each takes 20 ms. When the third has begun, it calls `meanwhile` with
 * an idle connection. Returns the paths that have begun, and the responses to `callers`.
 */
async function overload(t, callers, { meanwhile = () => {}, maxWaitMs } = {}) {
  const [begun, responses, sockets] = [[], [], []];
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const registry = new Registry();
  const paced = new PacedRequests(registry, { maxWaitMs });
  const app = paced.before(({ url }, response) => {
    response.end();
    if (url === '/open') return;
    nowMs += 20;
    if (begun.push(url) === 3) meanwhile(sockets.at(-1));
  });
  const place = { name: 'bff', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0 };
  const server = await listen(paced.watch(createServer(app)), place);
  t.after(() => {
    for (const socket of sockets) socket.destroy();
    return server.stop();
  });
  while (sockets.length <= callers.length) {
    const socket = connect(server.port, '127.0.0.1');
    sockets.push(socket);
    socket.write(requestFor('/open', 'ada'));
    await once(socket, 'data');
  }
  for (const [i, caller] of callers.entries())
    sockets[i].on('data', (data) => responses.push(`${data}`)).write(requestFor('/slow', caller));
  await until(() => responses.length === callers.length);
  return { begun, responses, metrics: await registry.metrics() };
}

const oneCaller = (count) => Array(count).fill('ada');
const crowd = Array.from({ length: 20 }, (_, i) => `user-${i}`);

test('requests for which there is no time get OVERLOADED, marked as shed, and a metric shows it', async (t) => {
  const { begun, responses, metrics } = await overload(t, oneCaller(60));
  const refusals = responses.filter((response) => response.startsWith('HTTP/1.1 503'));
  assert.ok(refusals.length > 0 && refusals.length + begun.length === 60);
  assert.match(refusals[0], /grapevine-partial-failure: shed.*"code":"OVERLOADED"/s);
  assert.match(metrics, /^grapevine_overloaded 1$/m);
});

test('with a longer wait, the same burst is served', async (t) => {
  const { begun } = await overload(t, oneCaller(60), { maxWaitMs: 5_000 });
  assert.equal(begun.length, 60);
});

test('a shorter wait of the gateway does not apply to requests that the gateway has admitted', async (t) => {
  const { begun } = await overload(t, oneCaller(20), { maxWaitMs: 50 });
  assert.equal(begun.length, 20);
});

for (const [what, callers, request] of [
  ['a health check', crowd, requestFor('/readyz', 'gateway')],
  ['an operator', crowd, requestFor('/status', 'op', ['cluster:read'])],
  ['another principal', oneCaller(20), requestFor('/other', 'bob')],
]) {
  test(`${what} overtakes the requests that wait`, async (t) => {
    const { begun, metrics } = await overload(t, callers, { meanwhile: (socket) => socket.write(request) });
    const place = begun.findIndex((path) => path !== '/slow');
    assert.ok(place >= 3 && place < 8, `it began as number ${place}`);
    assert.match(metrics, /^grapevine_overloaded 0$/m);
  });
}

test('a request is dropped if its caller gives up while it waits', async (t) => {
  const meanwhile = (socket) => socket.end(requestFor('/abandoned', 'ada'));
  const { begun } = await overload(t, oneCaller(20), { meanwhile });
  assert.deepEqual(new Set(begun), new Set(['/slow']));
});

test('a HEAD request by HTTP/2 gets its response after it has waited', async (t) => {
  let nowMs = 0;
  t.mock.method(performance, 'now', () => nowMs);
  const app = new PacedRequests(new Registry()).before((_request, response) => {
    nowMs += 20;
    response.end();
  });
  const server = createHttp2Server(app).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const session = connectHttp2(`http://127.0.0.1:${server.address().port}`);
  t.after(() => {
    session.destroy();
    server.close();
  });
  const signal = AbortSignal.timeout(30_000);
  const responses = ['GET', 'HEAD'].map((method) =>
    once(session.request({ ':method': method }), 'response', { signal }),
  );
  for (const [headers] of await Promise.all(responses)) assert.equal(headers[':status'], 200);
});
