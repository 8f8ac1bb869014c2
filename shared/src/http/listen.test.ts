import assert from 'node:assert/strict';
import { once } from 'node:events';
import { Agent, createServer, type IncomingMessage, request, type ServerResponse } from 'node:http';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { until } from '@grapevine/test/fixtures/until.ts';
import { listen } from './listen.ts';

test('a request on an idle connection is answered while the server stops, and the connection closes after it', async () => {
  const server = createServer((_request, response) => response.end('ok'));
  const options = { name: 'test', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 60_000, idleGraceMs: 30_000 };
  const http = await listen(server, options);
  const agent = new Agent({ keepAlive: true, maxSockets: 1 });
  const ask = async (): Promise<IncomingMessage> => {
    const response = await new Promise<IncomingMessage>((resolve, reject) => {
      request(http.url, { agent }, resolve).once('error', reject).end();
    });
    await response.toArray();
    return response;
  };
  assert.equal((await ask()).headers.connection, 'keep-alive');
  const stopped = http.stop();
  assert.equal((await ask()).headers.connection, 'close');
  // Ends before the grace period, because no connection is open.
  await stopped;
  agent.destroy();
});

test('requests on connections that were not accepted yet when the server stops get responses', async () => {
  const server = createServer((_request, response) => response.end('ok'));
  const options = { name: 'test', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 60_000, idleGraceMs: 30_000 };
  const http = await listen(server, options);
  // The system completes the connections immediately, but the event loop has no time to accept them.
  const sockets = Array.from({ length: 50 }, () => connect(http.port, '127.0.0.1'));
  for (const socket of sockets) socket.write('GET / HTTP/1.1\r\nHost: test\r\n\r\n');
  const stopped = http.stop();
  for (const response of await Promise.all(sockets.map(text))) assert.match(response, /^HTTP\/1\.1 200 OK/);
  await stopped;
});

test('a request that arrives during a stall extends the grace period of other connections', async (t) => {
  const server = createServer((_request, response) => response.end('ok'));
  const options = { name: 'test', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 60_000, idleGraceMs: 30_000 };
  const http = await listen(server, options);
  const get = 'GET / HTTP/1.1\r\nHost: test\r\n\r\n';
  const idleConnection = async () => {
    const socket = connect(http.port, '127.0.0.1');
    socket.write(get);
    await once(socket, 'data');
    return socket.pause();
  };
  const [first, second] = [await idleConnection(), await idleConnection()];
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval'] });
  const stopped = http.stop();
  await eventLoopRound();
  // The grace period passes before the event loop looks at the network again.
  first.write(get);
  t.mock.timers.tick(options.idleGraceMs);
  assert.match(await text(first), /^HTTP\/1\.1 200 OK/);
  t.mock.timers.tick(1_000);
  await eventLoopRound();
  second.write(get);
  assert.match(await text(second), /^HTTP\/1\.1 200 OK/);
  await stopped;
});

test('streams that are opened while the server stops end too', async () => {
  const open = new Set<ServerResponse>();
  const server = createServer((_request, response) => {
    response.write('begun');
    open.add(response);
  });
  const endStreams = (): void => {
    for (const response of open) response.end();
    open.clear();
  };
  const limits = { drainMs: 60_000, idleGraceMs: 30_000 };
  const http = await listen(server, { name: 'test', host: '127.0.0.1', port: 0, portFlag: '-', ...limits, endStreams });
  const socket = connect(http.port, '127.0.0.1');
  await once(socket, 'connect');
  const stopped = http.stop();
  socket.write('GET / HTTP/1.1\r\nHost: test\r\n\r\n');
  assert.match(await text(socket), /begun/);
  await stopped;
});

test('a connection that is accepted after the deadline does not keep the server from stopping', async (t) => {
  const server = createServer(() => {});
  const options = { name: 'test', host: '127.0.0.1', port: 0, portFlag: '-', drainMs: 0, idleGraceMs: 30_000 };
  const http = await listen(server, options);
  const socket = connect(http.port, '127.0.0.1').on('error', () => {});
  // The deadline passes before the event loop looks at the network again.
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const stopped = http.stop();
  t.mock.timers.tick(1);
  t.mock.timers.reset();
  socket.resume().write('GET / HTTP/1.1\r\nHost: test\r\n\r\n');
  try {
    await until('the connection is closed', () => socket.closed, 5_000);
  } finally {
    socket.destroy();
    await stopped;
  }
});
