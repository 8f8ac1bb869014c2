import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttp1Server } from 'node:http';
import { createServer as createHttp2Server } from 'node:http2';
import { createServer as createTcpServer } from 'node:net';
import { after, test } from 'node:test';
import { Http2Connection } from './http2-connection.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());

/** Returns a connection to `server`. */
async function connectTo(server) {
  const sockets = new Set();
  server.on('connection', (socket) => sockets.add(socket));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  resources.defer(() => {
    for (const socket of sockets) socket.destroy();
    server.close();
  });
  return Http2Connection.forPlatform(`http://127.0.0.1:${server.address().port}`);
}

/** A server that handles each request with `onStream`. */
function http2Server(onStream, settings = {}) {
  const server = createHttp2Server({ settings });
  server.on('stream', (stream, headers) => {
    stream.on('error', () => {});
    onStream(stream, headers);
  });
  return server;
}

const request = () => ({ headers: { accept: 'text/plain' }, body: 'hello', signal: new AbortController().signal });

test('a request gets its response', async () => {
  const connection = await connectTo(
    http2Server(async (stream, headers) => {
      stream.respond({ ':status': 418, 'x-path': headers[':path'], 'x-accept': headers.accept });
      for await (const chunk of stream) stream.write(`${chunk}, `.repeat(100_000));
      stream.end();
    }),
  );
  assert.ok(await connection.isReady());
  const response = await connection.post('/a', request());
  const { status, headers } = response;
  assert.deepEqual([status, headers.get('x-path'), headers.get('x-accept')], [418, '/a', 'text/plain']);
  assert.equal((await response.text()).length, 700_000);
});

test('a response that breaks off is an error, not a shorter response', async () => {
  const connection = await connectTo(
    http2Server((stream) => {
      stream.respond({ ':status': 200 });
      stream.write('half of', () => stream.session.destroy());
    }),
  );
  assert.ok(await connection.isReady());
  const response = await connection.post('/', request());
  await assert.rejects(response.text());
  assert.ok(await connection.isReady(), 'it connects again');
});

test('an aborted request ends at the server too', async () => {
  const closed = Promise.withResolvers();
  const connection = await connectTo(http2Server((stream) => stream.on('close', closed.resolve)));
  assert.ok(await connection.isReady());
  const abort = new AbortController();
  const response = connection.post('/', { ...request(), signal: abort.signal });
  abort.abort();
  await assert.rejects(response);
  await closed.promise;
});

test('more requests stay open than the server allows on one connection', { timeout: 30_000 }, async () => {
  const sessions = new Set();
  const neverEnd = (stream) => {
    sessions.add(stream.session);
    stream.respond({ ':status': 200 });
  };
  const connection = await connectTo(http2Server(neverEnd, { maxConcurrentStreams: 3 }));
  assert.ok(await connection.isReady());
  await Promise.all(Array.from({ length: 10 }, () => connection.post('/', request())));
  assert.equal(sessions.size, 4);
});

test('servers that do not speak HTTP/2 are recognized, also if they say nothing', async () => {
  const http1 = await connectTo(createHttp1Server((_request, response) => response.end()));
  assert.equal(await http1.isReady(), false);
  const silent = await connectTo(createTcpServer((socket) => socket.resume()));
  assert.equal(await silent.isReady(), false);
});
