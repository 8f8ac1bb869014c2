import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { connect } from 'node:net';
import { after, before, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { type RunningGateway, startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

const event = `data: ${'x'.repeat(10_000)}\n\n`;

let gateway: RunningGateway;
before(async () => {
  gateway = await startRunningGateway();
});
after(() => gateway.stop());

/** Opens an event stream whose client reads nothing. Returns the responses of the upstream and of the gateway. */
async function openEvents(t, type = 'text/event-stream') {
  const responses = new Map();
  const onRequest = ({ socket, response }) => responses.set(socket.localPort, response);
  subscribe('http.server.request.start', onRequest);
  t.after(() => unsubscribe('http.server.request.start', onRequest));
  gateway.web.respondWith((_request, response) => response.writeHead(200, { 'content-type': type }).write(event));
  const client = connect(gateway.port, '127.0.0.1');
  t.after(() => client.destroy());
  client.write(`GET /web/events HTTP/1.1\r\nhost: a\r\nauthorization: Bearer ${await gateway.token()}\r\n\r\n`);
  await once(client, 'readable');
  return { upstream: responses.get(gateway.web.port), edge: responses.get(gateway.port) };
}

/** Sends events until the gateway holds back a few bytes: too few to pause the upstream. */
async function fallBehind({ upstream, edge }) {
  while (edge.socket.writableLength === 0) {
    const written = edge.bytesWritten;
    upstream.write(event);
    do await turn();
    while (edge.bytesWritten === written);
  }
}

test('an event stream that ends while its client is behind takes no more events, and frees the upstream', async (t) => {
  const { upstream, edge } = await openEvents(t);
  await fallBehind({ upstream, edge });
  const failed = once(edge, 'error');
  edge.req.context.endStream();
  upstream.write(event);
  assert.ifError((await Promise.race([failed, once(upstream, 'close')]))[0]);
});

for (const first of ['upstream', 'gateway']) {
  test(`an event stream that the ${first} has ended is not ended again while its client is behind`, async (t) => {
    const { upstream, edge } = await openEvents(t);
    await fallBehind({ upstream, edge });
    const errors = [];
    edge.on('error', (error) => errors.push(error.code));
    if (first === 'upstream') upstream.end();
    else edge.req.context.endStream();
    while (!edge.writableEnded) await turn();
    edge.req.context.endStream();
    await turn();
    assert.deepEqual(errors, []);
  });
}

test('an event stream can be ended however its content type is spelled', async (t) => {
  const { edge } = await openEvents(t, 'Text/Event-Stream; charset=utf-8');
  assert.ok(edge.req.context.endStream);
});
