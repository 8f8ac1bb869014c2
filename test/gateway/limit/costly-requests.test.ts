/** Requests that once cost the gateway far more than their length. The tests count work, not time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { openWaiting } from '../../fixtures/graphql-socket.ts';
import { startRunningGateway } from '../support/running-gateway.ts';

async function start(t, settings = {}) {
  const gateway = await startRunningGateway(settings);
  t.after(() => gateway.stop());
  return gateway;
}

/** Returns the texts on which a method of strings is called during `run`. */
async function textsIn(t, method: string, run: () => Promise<unknown>): Promise<string[]> {
  const { mock } = t.mock.method(String.prototype, method);
  await run().finally(() => mock.restore());
  return mock.calls.map((call) => String(call.this));
}

test('long runs of combining marks in a token are not normalized, which takes quadratic time', async (t) => {
  const gateway = await start(t);
  const marks = `a${'\u0301'.repeat(2_000)}${'\u0316'.repeat(2_000)}`;
  for (const claim of ['issuer', 'audience', 'subject']) {
    const headers = { authorization: `Bearer ${await gateway.token({ [claim]: marks })}` };
    const ask = async () => assert.equal((await gateway.fetch('/web/x', { headers })).status, 401);
    assert.ok(!(await textsIn(t, 'normalize', ask)).includes(marks), claim);
  }
});

test('a header that selects a cached response is parsed once, however many variants there are', async (t) => {
  const gateway = await start(t);
  gateway.web.respondWith((_request, response) =>
    response.writeHead(200, { 'cache-control': 'public, max-age=60', vary: 'x-theme' }).end(),
  );
  const ask = (theme: string) => fetch(`${gateway.url}/console/`, { headers: { 'x-theme': theme } });
  for (let count = 0; count < 10; count++) await ask(`theme ${count}`);
  const texts = await textsIn(t, 'split', () => ask('theme 3'));
  assert.equal(texts.filter((text) => text === 'theme 3').length, 1);
});

test('of a deep path, only the segments that routes can tell apart are compared in other spellings', async (t) => {
  const gateway = await start(t);
  const texts = await textsIn(t, 'toUpperCase', () => fetch(`${gateway.url}/web${'/deep'.repeat(1_000)}`));
  assert.ok(texts.filter((text) => text === 'deep').length < 10);
});

for (const [kind, ping] of Object.entries({
  frames: (socket) => socket.ping(),
  messages: (socket) => socket.send('{"type":"ping"}'),
})) {
  test(`a WebSocket without credentials gets responses to at most 200 ping ${kind}`, async (t) => {
    const socket = await openWaiting(t, (await start(t)).url);
    let pongs = 0;
    for (const event of ['pong', 'message']) socket.on(event, () => pongs++);
    for (let count = 0; count < 3_000; count++) ping(socket);
    const [, reason] = await socket.closed;
    assert.equal(pongs, 200);
    assert.match(reason, /RATE_LIMITED/);
  });
}
