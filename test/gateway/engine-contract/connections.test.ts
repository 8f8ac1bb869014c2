import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer as createHttpServer } from 'node:http';
import { createServer } from 'node:net';
import { PassThrough, Readable } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { combinedHeaders } from '@grapevine/gateway/http/combined-headers.ts';
import { ProxyUpstream } from '@grapevine/gateway/upstreams/engines/proxy-upstream.ts';
import { connector } from '@grapevine/shared/http-client/connector.ts';
import { HttpClient } from '@grapevine/shared/http-client/http-client.ts';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { until } from '../../fixtures/until.ts';

const empty = 'HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n';
const connect = connector({ timeoutMs: 30_000 });
const engines = {
  proxy: (url, connect) => new ProxyUpstream(url, connect, 4_000),
  dispatch: (url, connect) => new HttpClient(url, { connect }),
};

/** A server that calls `respond` for the head of every request. */
const rawServer = (respond) =>
  createServer((socket) =>
    socket.on('data', (bytes) => {
      if (bytes.includes(' HTTP/1.1\r\n')) respond(socket, bytes.toString('latin1'));
    }),
  );

/** `outcome` resolves with the response, or with `error` and `sent`. */
function send(client, options = {}, sink = {}) {
  const { promise: outcome, resolve } = Promise.withResolvers();
  const response = { interims: [], body: '' };
  const outgoing = client.send(
    { method: 'GET', path: '/', headers: [], body: undefined, upgrade: false, ...options },
    {
      interim: (status) => response.interims.push(status),
      started: (status, headers) => Object.assign(response, { status, headers: { ...combinedHeaders(headers) } }),
      received: (chunk) => {
        response.body += chunk.toString('latin1');
      },
      ended: () => resolve(response),
      upgraded: (headers, socket) => resolve({ headers, socket }),
      failed: (error, sent) => resolve({ error, sent }),
      ...sink,
    },
  );
  return { outgoing, outcome };
}
const ask = (...args) => send(...args).outcome;

for (const [engine, create] of Object.entries(engines)) {
  /** Starts `server` and an engine for it. `sockets` are the server's connections, `opened` the engine's. */
  async function start(t, server, mayConnect = Promise.resolve()) {
    const [sockets, opened] = [[], []];
    server.on('connection', (socket) => sockets.push(socket.on('error', () => {})));
    await once(server.listen(0, '127.0.0.1'), 'listening');
    const url = `http://127.0.0.1:${server.address().port}`;
    const client = create(url, async (address, done) => {
      await mayConnect;
      connect(address, (error, socket) => {
        opened.push(socket);
        done(error, socket);
      });
    });
    t.after(() => {
      client.destroy();
      for (const socket of sockets) socket.destroy();
      server.close();
    });
    return { client, sockets, opened };
  }

  describe(`connections, by ${engine}`, () => {
    test("Node's server gets every kind of body unchanged, on one connection", async (t) => {
      const echo = createHttpServer(async (request, response) => {
        const framing = request.headers['transfer-encoding'] ?? request.headers['content-length'];
        response.writeHead(200, { framing, name: request.headers['name'] }).end(await buffer(request));
      });
      const { client, sockets } = await start(t, echo);
      const large = Buffer.alloc(3_000_000, 'abcäö');
      const stream = () => Readable.from([large.subarray(0, 1), Buffer.alloc(0), large.subarray(1)]);
      const cases = [
        [undefined, '', '0'],
        ['abc', 'abc', '3'],
        ['ä€', 'ä€', '5'],
        [Buffer.of(0, 255), Buffer.of(0, 255), '2'],
        [large, large, '3000000'],
        [stream(), large, 'chunked'],
        [stream(), large, '3000000', ['content-length', '3000000']],
      ];
      for (const [body, expected, framing, more = []] of cases) {
        const response = await ask(client, { method: 'POST', body, headers: ['name', 'J\xf6rg', ...more] });
        assert.ok(Buffer.from(response.body, 'latin1').equals(Buffer.from(expected)), framing);
        assert.deepEqual([response.headers.framing, response.headers.name], [framing, 'J\xf6rg']);
        // undici reuses a connection from the next turn of the event loop on.
        await turn();
      }
      assert.equal(sockets.length, 1);
    });

    test('a connection is not reused if anything could be left on it', async (t) => {
      const upload = new PassThrough();
      upload.write('the first part');
      const cases = [
        [`${empty}more`, {}],
        ['HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 0\r\n\r\n', {}],
        ['HTTP/1.1 200 OK\r\nKeep-Alive: timeout=1\r\nContent-Length: 0\r\n\r\n', {}],
        ['HTTP/1.1 204 No Content\r\nContent-Length: 5\r\n\r\n', {}],
        [empty, { method: 'HEAD' }],
        [empty, { body: 'a body with GET', closesConnection: true }],
        [empty, { method: 'POST', body: upload }],
      ];
      const { client, opened } = await start(
        t,
        rawServer((socket) => socket.write(cases[opened.length - 1][0])),
      );
      for (const [i, [, request]] of cases.entries()) {
        assert.ok((await ask(client, request)).status >= 200);
        await turn();
        assert.ok(!opened[i].writable, `case ${i}`);
      }
      assert.ok(upload.destroyed);
    });

    test('data on an idle connection does not become the response to the next request', async (t) => {
      const { client, sockets } = await start(
        t,
        rawServer((socket) => socket.write(empty)),
      );
      await ask(client);
      await turn();
      // The client has not seen it when the request begins.
      sockets[0].write('HTTP/1.1 500 Stray\r\nContent-Length: 0\r\n\r\n');
      assert.equal((await ask(client)).status, 200);
      assert.equal(sockets.length, 2);
    });

    test('says whether a failed request may have arrived', async (t) => {
      const unreachable = create(`http://127.0.0.1:${await lastingPort()}`, connect);
      const body = new PassThrough();
      const refused = await ask(unreachable, { method: 'POST', body });
      assert.deepEqual([refused.error.code, refused.sent, body.destroyed], ['ECONNREFUSED', false, false]);
      for (const text of [
        '',
        'HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\na',
        'HTTP/1.1 101 x\r\nUpgrade: x\r\n\r\n',
      ]) {
        const { client } = await start(
          t,
          rawServer((socket) => socket.end(text)),
        );
        assert.equal((await ask(client)).sent, true, text);
      }
    });

    test('reports interim responses except 100, and a body that ends with the connection', async (t) => {
      const text = 'HTTP/1.1 100 Continue\r\n\r\nHTTP/1.1 103 Early Hints\r\n\r\nHTTP/1.1 200 OK\r\n\r\nrest';
      const { client } = await start(
        t,
        rawServer((socket) => socket.end(text)),
      );
      assert.deepEqual(await ask(client), { interims: [103], status: 200, headers: {}, body: 'rest' });
    });

    test('a reset ends the body of an error, but may hide that another body is incomplete', async (t) => {
      for (const [status, expected] of [
        [413, { status: 413, code: undefined }],
        [200, { status: undefined, code: 'ECONNRESET' }],
      ]) {
        const { client, sockets } = await start(
          t,
          rawServer((socket) => socket.write(`HTTP/1.0 ${status} x\r\n\r\ntext`)),
        );
        const outcome = await ask(client, {}, { received: () => sockets[0].resetAndDestroy() });
        assert.deepEqual({ status: outcome.status, code: outcome.error?.code }, expected);
      }
    });

    test('a DELETE with a body does not make the server look as if it were stopping', async (t) => {
      const { client } = await start(
        t,
        createHttpServer((_request, response) => response.end()),
      );
      assert.equal((await ask(client, { method: 'DELETE', body: 'x' })).headers.connection, 'keep-alive');
    });

    test('a paused response is not read, and its flow cannot pause the next one', async (t) => {
      const size = 20_000_000;
      const server = createHttpServer((request, response) =>
        response.end(Buffer.alloc(request.url === '/' ? 1 : size)),
      );
      const { client, sockets, opened } = await start(t, server);
      let [bytes, flow] = [0, undefined];
      const started = (_status, _headers, given) => {
        flow = given;
        flow.pause();
      };
      const large = ask(client, { path: '/large' }, { started, received: ({ length }) => (bytes += length) });
      await until(() => flow !== undefined && opened[0].readableLength > 0);
      assert.ok(bytes < 100_000);
      flow.resume();
      await large;
      assert.equal(bytes, size);
      await turn();
      flow.pause();
      assert.equal((await ask(client)).status, 200);
      assert.equal(sockets.length, 1);
    });

    test('a response that has arrived completely survives the end of its connection during a pause', async (t) => {
      const { client } = await start(
        t,
        rawServer((socket) => socket.end('HTTP/1.1 200 OK\r\nContent-Length: 1\r\n\r\na')),
      );
      const flows = [];
      const sink = { started: (_status, _headers, flow) => flows.push(flow), received: () => flows[0].pause() };
      assert.equal((await ask(client, {}, sink)).error, undefined);
    });

    test('a response that could be read in two ways fails', async (t) => {
      const ok = 'HTTP/1.1 200 OK\r\n';
      const lengths = ['', '+1', '1, 1', '0x1', '1e1', '1\r\nContent-Length: 1', '1\r\nTransfer-Encoding: chunked'];
      const chunks = ['\r\n', '-1\r\n', '0x1\r\n', '1 2\r\n', '1;a\nb\r\n', '1\r\nab\r\n', '1\na'];
      const lines = [
        'A : b',
        ': b',
        'A',
        'A: b\r\n c',
        'A: b\rC: d',
        'A: b\nC: d',
        'A: \0',
        `A: ${'b'.repeat(48 * 1024)}`,
      ];
      const responses = [
        'SSH-2.0-OpenSSH\r\n',
        'HTTP/1.1 200 OK\nContent-Length: 0\n\n',
        'HTTP/1.1 20 OK\r\n\r\n',
        'HTTP/1.1 2000\r\n\r\n',
        ...lines.map((line) => `${ok}${line}\r\nContent-Length: 0\r\n\r\n`),
        ...lengths.map((length) => `${ok}Content-Length: ${length}\r\n\r\n`),
        ...chunks.map((body) => `${ok}Transfer-Encoding: chunked\r\n\r\n${body}`),
      ];
      const { client } = await start(
        t,
        rawServer((socket, head) => socket.write(responses[Number(/\d+/.exec(head))])),
      );
      for (const [i, text] of responses.entries()) assert.ok((await ask(client, { path: `/${i}` })).error, text);
    });

    test('an upgrade hands over the socket with the bytes that followed the head', async (t) => {
      const { client } = await start(
        t,
        rawServer((socket, head) =>
          socket.end(`HTTP/1.1 101 x\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n${head}`),
        ),
      );
      const { socket } = await ask(client, { upgrade: true });
      client.destroy();
      assert.match(String(await buffer(socket)), /^GET .*connection: upgrade\r\nupgrade: websocket\r\n.*\r\n$/s);
    });

    test('a connection that cannot be opened in time fails a request that was not sent', async () => {
      const timeout = new Error('timed out');
      const client = create('http://127.0.0.1:1', (_address, done) => void setImmediate(done, timeout, null));
      assert.deepEqual(await ask(client), { error: timeout, sent: false });
    });

    test('a request that is cancelled while it waits for its connection is never sent', async (t) => {
      const paths = [];
      const connecting = Promise.withResolvers();
      const { client } = await start(
        t,
        createHttpServer(({ url }, response) => response.end(paths.push(url) && '')),
        connecting.promise,
      );
      send(client, { path: '/immediately' }).outgoing.cancel();
      const { outgoing } = send(client, { path: '/while-connecting' });
      await turn();
      outgoing.cancel();
      connecting.resolve();
      for (let round = 0; round < 2; round++) await ask(client);
      assert.deepEqual(paths, ['/', '/']);
    });
  });
}
