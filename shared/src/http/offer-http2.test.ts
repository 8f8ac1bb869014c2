import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { type AddressInfo, connect, type Socket } from 'node:net';
import { text } from 'node:stream/consumers';
import { after, before, test } from 'node:test';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { offerHttp2 } from './offer-http2.ts';

let server: Server;
const errors: (string | undefined)[] = [];
before(async () => {
  server = createServer((request, response) => {
    response.setHeader('connection', 'close');
    request.pipe(response);
  });
  const http2 = createHttp2Server((_request, response) => response.end());
  offerHttp2(server, (socket) => {
    socket.once('end', () => socket.destroy());
    http2.emit('connection', socket);
  });
  server.on('clientError', ({ code }: NodeJS.ErrnoException, socket) => {
    errors.push(code);
    socket.end('refused');
  });
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
});
after(() => {
  server.close();
  server.closeAllConnections();
});

function open(): Socket {
  const socket = connect((server.address() as AddressInfo).port, '127.0.0.1');
  socket.setNoDelay(true);
  return socket;
}

async function sendBytewise(socket: Socket, bytes: string): Promise<void> {
  for (const byte of bytes) {
    await new Promise((resolve) => socket.write(byte, resolve));
    await eventLoopRound();
  }
}

test('both versions are recognized when the first bytes arrive one by one', async () => {
  const http1 = open();
  const response = text(http1);
  // Begins like the preface of HTTP/2.
  await sendBytewise(http1, 'PROPFIND / HTTP/1.1\r\n');
  http1.write('Host: a\r\nContent-Length: 5\r\n\r\nhello');
  assert.match(await response, /^HTTP\/1\.1 200 OK\r\n.*hello/s);
  const http2 = open();
  const settings = new Promise<Buffer>((resolve) => http2.once('data', resolve));
  await sendBytewise(http2, 'PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n');
  const settingsFrame = 4;
  assert.equal((await settings)[3], settingsFrame);
  http2.destroy();
});

test('a client that closes its side too early gets the response of the server for that', async () => {
  const socket = open();
  socket.end('PR');
  assert.equal(await text(socket), 'refused');
  assert.deepEqual(errors, ['HPE_INVALID_EOF_STATE']);
});

test('a server without a response for that closes the connection', async () => {
  const silent = createServer();
  offerHttp2(silent, (socket) => socket.destroy());
  await new Promise<void>((resolve) => {
    silent.listen(0, '127.0.0.1', resolve);
  });
  const socket = connect({ port: (silent.address() as AddressInfo).port, host: '127.0.0.1', allowHalfOpen: true });
  socket.end().resume();
  await once(socket, 'end');
  await new Promise((resolve) => silent.close(resolve));
});

test('closing all connections includes those without a request', async () => {
  const socket = open();
  const closed = new Promise((resolve) => socket.once('close', resolve));
  await new Promise((resolve) => server.once('connection', resolve));
  server.closeAllConnections();
  await closed;
});
