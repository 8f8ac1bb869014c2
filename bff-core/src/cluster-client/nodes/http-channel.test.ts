import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpsServer } from 'node:https';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startVanishingHost } from '@grapevine/test/fixtures/vanishing-host.ts';
import { HttpChannel } from './http-channel.ts';

function channelTo(t, port) {
  const channel = new HttpChannel(`http://127.0.0.1:${port}`);
  t.after(() => channel.close());
  return channel;
}

/** Returns a channel to a server that calls `respond` with the socket and the text of each request. */
async function serve(t, respond) {
  const server = createServer((socket) =>
    socket.on('error', () => {}).once('data', (bytes) => respond(socket, String(bytes))),
  );
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return channelTo(t, server.address().port);
}

const ways = {
  call: (channel, signal) => channel.request({ method: 'GET', path: '/', headers: {}, timeoutMs: 60_000, signal }),
  stream: (channel, signal = new AbortController().signal) => channel.open('/', {}, signal),
};

for (const [way, send] of Object.entries(ways)) {
  test(`${way}: only a failed connection means that the node did not receive the request`, async (t) => {
    await assert.rejects(send(channelTo(t, await lastingPort())), { kind: 'refused' });
    await assert.rejects(send(await serve(t, (socket) => socket.resetAndDestroy())), { kind: 'broken' });
  });

  test(`${way}: the error contains nothing of a malformed response`, async (t) => {
    const channel = await serve(t, (socket) => socket.end('HTTP/1.1 200 OK\r\na some secret: x\0\r\n\r\n'));
    const failure = await send(channel).catch((error) => error);
    assert.equal(failure.kind, 'broken');
    assert.doesNotMatch(inspect(failure, { depth: null }), /secret/);
  });

  test(`${way}: an abort rejects with its reason and closes the connection`, async (t) => {
    const [controller, reason, sockets] = [new AbortController(), new Error('no longer needed'), []];
    const channel = await serve(t, (socket) => {
      sockets.push(socket);
      controller.abort(reason);
    });
    await assert.rejects(send(channel, controller.signal), reason);
    await until(() => sockets[0].destroyed);
  });
}

test('writes that wait do not hold up reads', async (t) => {
  const channel = await serve(t, (socket, request) => {
    if (request.startsWith('GET')) socket.end('HTTP/1.1 200 OK\r\n\r\n');
  });
  const controller = new AbortController();
  const write = { method: 'POST', path: '/', headers: {}, timeoutMs: 60_000 };
  const writes = Array.from({ length: 200 }, () =>
    channel.request({ ...write, signal: AbortSignal.any([controller.signal]) }),
  );
  assert.equal((await ways.call(channel)).status, 200);
  controller.abort();
  await Promise.allSettled(writes);
});

const call = { method: 'GET', path: '/', headers: {}, timeoutMs: 600_000 };

test('a silent long poll opens no test connections', async (t) => {
  const channel = await serve(t, () => {});
  const suspect = t.mock.method(channel.host, 'suspect');
  await assert.rejects(channel.request({ ...call, kind: 'long poll', timeoutMs: 600 }), /did not respond/);
  assert.equal(suspect.mock.callCount(), 0);
  await assert.rejects(channel.request({ ...call, timeoutMs: 600 }), /did not respond/);
  assert.notEqual(suspect.mock.callCount(), 0);
});

test('a long poll ends when another call finds that the host has vanished', async (t) => {
  let requests = 0;
  const node = await serve(t, () => requests++);
  await using stack = new AsyncDisposableStack();
  const host = stack.adopt(await startVanishingHost(Number(new URL(node.url).port)), (started) => started.stop());
  const channel = new HttpChannel(host.url);
  const poll = assert.rejects(channel.request({ ...call, kind: 'long poll' }), /has vanished/);
  await until(() => requests === 1);
  await host.vanish();
  await assert.rejects(channel.request(call), /has vanished/);
  await poll;
  channel.host.stop();
});

const beforeHandshakeTimeoutMs = 20_000;

/** A node with TLS that begins a handshake only when the test calls `accept`. */
async function startBusyNode(t) {
  await using directory = await temporaryFolder();
  const files = new CertificateAuthority(directory.path, 'ours').issue('node');
  const tls = await MutualTls.open({ files, logger: recordingLog().log });
  await tls.stop();
  const node = createHttpsServer(tls.credentials, (_request, response) => response.end('{}'));
  const handshakes = [];
  // Test connections send nothing.
  const host = createServer((socket) =>
    socket
      .on('error', () => {})
      .once('readable', () => (socket.readableLength > 0 ? handshakes.push(socket) : socket.destroy())),
  );
  await once(host.listen(await lastingPort(), '127.0.0.1'), 'listening');
  const channel = new HttpChannel(`https://127.0.0.1:${host.address().port}`, tls);
  t.after(() => {
    host.close();
    for (const socket of handshakes) socket.destroy();
    return channel.close();
  });
  return { channel, host, handshakes, accept: (socket) => node.emit('connection', socket) };
}

test('a call leaves a node that begins no handshake, but its connection waits for later calls', async (t) => {
  const { channel, handshakes, accept } = await startBusyNode(t);
  for (let i = 0; i < 2; i++) await assert.rejects(channel.request(call), { kind: 'refused' });
  const third = channel.request(call);
  accept(handshakes[0]);
  assert.equal((await third).status, 200);
});

test('a stream leaves such a node too', async (t) => {
  const { channel } = await startBusyNode(t);
  await assert.rejects(ways.stream(channel), { kind: 'refused', message: /sends nothing/ });
});

test('a channel that closes waits for its calls, but not for their handshakes', async (t) => {
  const { channel, handshakes, accept } = await startBusyNode(t);
  const controller = new AbortController();
  const served = channel.request(call);
  await until(() => handshakes.length === 1);
  const abandoned = assert.rejects(channel.request({ ...call, signal: controller.signal }), { name: 'AbortError' });
  await until(() => handshakes.length === 2);
  const closed = channel.close();
  controller.abort();
  accept(handshakes[0]);
  assert.equal((await served).status, 200);
  await Promise.all([abandoned, closed]);
  handshakes[1].resume();
  await until('the other handshake is given up', () => handshakes[1].destroyed, beforeHandshakeTimeoutMs);
});

test('a channel that has closed begins no handshake', async (t) => {
  const { channel, host } = await startBusyNode(t);
  const controller = new AbortController();
  const accepted = once(host, 'connection');
  const abandoned = assert.rejects(ways.call(channel, controller.signal), { name: 'AbortError' });
  controller.abort();
  await Promise.all([abandoned, channel.close()]);
  const [socket] = await accepted;
  await until('the connection is closed', () => socket.destroyed, beforeHandshakeTimeoutMs);
});

test('handshakes with a node that went away do not hold up calls to its successor', async (t) => {
  const { channel, host, handshakes, accept } = await startBusyNode(t);
  const { port } = host.address();
  const lost = Promise.allSettled([channel.request(call), channel.request(call)]);
  await until(() => handshakes.length === 2);
  // Its connections stay open, like those of a host without power.
  host.close();
  await lost;
  await until(() => channel.host.away);
  const successor = createServer(accept);
  t.after(() => successor.close());
  await once(successor.listen(port, '127.0.0.1'), 'listening');
  assert.equal((await channel.request(call)).status, 200);
});
