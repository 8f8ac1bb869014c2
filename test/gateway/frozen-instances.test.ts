import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { test } from 'node:test';
import { until } from '../fixtures/until.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { startRunningGateway } from './support/running-gateway.ts';

const switching = 'HTTP/1.1 101 Switching Protocols\r\nconnection: upgrade\r\nupgrade: websocket\r\n\r\n';

/**
 * Starts a gateway with instances of a BFF. They begin streams, and hold other requests. `first` is the one that gets a
 * request first.
 */
async function start(t, count, intervalMs) {
  const instances = await Promise.all(Array.from({ length: count }, () => startRecordingUpstream()));
  const state = { first: undefined, missedChecks: 0, respond: undefined, socket: undefined };
  for (const instance of instances) {
    instance.respondWith(({ url }, response) => {
      if (url !== '/readyz') state.first ??= instance;
      if (state.first !== instance) response.end('other');
      else if (url === '/readyz') state.missedChecks++;
      else if (url === '/web/events') response.writeHead(200, { 'content-type': 'text/event-stream' }).flushHeaders();
      else state.respond = () => response.end('late');
    });
    instance.upgradeWith((_request, socket) => {
      Object.assign(state, { first: instance, socket });
      socket.on('error', () => {}).write(switching);
    });
  }
  const gateway = await startRunningGateway({
    upstreams: { web: instances.map(({ url }) => url) },
    healthCheck: { intervalMs, timeoutMs: 200 },
    upstreamTimeoutMs: 600_000,
    deadlineMs: 600_000,
  });
  t.after(() => Promise.all([gateway, ...instances].map((one) => one.stop())));
  return { gateway, state };
}

async function openSocket(t, gateway) {
  const headers = {
    authorization: `Bearer ${await gateway.token()}`,
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-version': '13',
    'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  };
  const [, socket] = await once(request(`${gateway.url}/web/graphql`, { headers }).end(), 'upgrade');
  t.after(() => socket.destroy());
  return socket.on('error', () => {}).resume();
}

const inTime = () => AbortSignal.timeout(30_000);

test('a read that waits at a frozen BFF is retried at another, without waiting for a regular check', async (t) => {
  const { gateway } = await start(t, 2, 3_600_000);
  assert.equal(await (await gateway.fetch('/web/x', { signal: inTime() })).text(), 'other');
});

test('a write that waits there is ended and not repeated', async (t) => {
  const { gateway } = await start(t, 2, 100);
  const response = await gateway.fetch('/web/x', { method: 'POST', body: 'x', signal: inTime() });
  assert.equal((await response.json()).code, 'UPSTREAM_TIMEOUT');
});

test('its event streams are ended', async (t) => {
  const { gateway } = await start(t, 2, 100);
  const response = await gateway.fetch('/web/events', { signal: inTime() });
  await assert.rejects(response.text(), { name: 'TypeError' });
});

test('its WebSockets are closed, but not while it sends data on one of them', async (t) => {
  const { gateway, state } = await start(t, 2, 100);
  const socket = await openSocket(t, gateway);
  const sending = setInterval(() => state.socket.write(Uint8Array.of(0x8a, 0)), 10);
  t.after(() => clearInterval(sending));
  await until('many checks have failed', () => socket.destroyed || state.missedChecks > 5);
  assert.equal(socket.destroyed, false);
  clearInterval(sending);
  await until('the socket is closed', () => socket.destroyed);
});

test('requests go on waiting at the only instance', async (t) => {
  const { gateway, state } = await start(t, 1, 100);
  const response = gateway.fetch('/web/x');
  await until('many checks have failed', () => state.missedChecks > 5);
  state.respond();
  assert.equal(await (await response).text(), 'late');
});
