import assert from 'node:assert/strict';
import { once } from 'node:events';
import { constants } from 'node:http2';
import { connect } from 'node:net';
import { describe, test } from 'node:test';
import { ask } from './testing/ask.ts';
import { allEngines, startEngineGateway } from './testing/engine-gateway.ts';
import { Http2Client } from './testing/http2-client.ts';
import { frame, frameTypes, headersFrame, openFrames } from './testing/http2-frames.ts';
import type { RequestHandler } from './testing/recording-upstream.ts';

const put = { ':method': 'PUT', ':scheme': 'http', ':authority': 'localhost', ':path': '/x' };
const reset = (code: number): Buffer => frame(frameTypes.reset, Buffer.from([0, 0, 0, code]), 1);
const cutOffs = {
  CANCEL: constants.NGHTTP2_CANCEL,
  NO_ERROR: constants.NGHTTP2_NO_ERROR,
  'a lost connection': undefined,
};

/** Sends the start of a response, and breaks off without an error code when `cut` resolves. */
function breakingOff(cut: Promise<unknown>, headers = {}): RequestHandler {
  return (request, response) => {
    response.writeHead(200, { 'cache-control': 'max-age=60', ...headers });
    response.write('part', () => void cut.then(() => (request.stream ?? request.socket).destroy()));
  };
}

for (const engine of allEngines) {
  describe(`what was cut off does not look complete, by ${engine}`, () => {
    for (const [name, code] of Object.entries(cutOffs)) {
      test(`a short upload by HTTP/2 after ${name}`, async () => {
        const methods: unknown[] = [];
        await using gateway = await startEngineGateway(engine, ({ method }, response) => {
          methods.push(method);
          response.end();
        });
        const { socket } = openFrames(gateway.port);
        socket.write(Buffer.concat([headersFrame(1, put), frame(frameTypes.data, Buffer.alloc(1_000), 1)]));
        await ask(`${gateway.url}/x`);
        if (code === undefined) socket.destroy();
        else socket.write(reset(code));
        for (let round = 0; round < 2; round++) await ask(`${gateway.url}/x`);
        socket.destroy();
        assert.deepEqual(methods, ['GET', 'GET', 'GET']);
      });

      test(`a streamed upload by HTTP/2 after ${name}`, async () => {
        const arrived = Promise.withResolvers<void>();
        const looksComplete = Promise.withResolvers<boolean>();
        await using gateway = await startEngineGateway(engine, (request) => {
          const body = request.stream ?? request;
          body.once('data', () => arrived.resolve()).on('error', () => {});
          body.on('end', () => looksComplete.resolve(!body.aborted)).on('close', () => looksComplete.resolve(false));
        });
        const { socket } = openFrames(gateway.port);
        const call = headersFrame(1, { ...put, ':method': 'POST', 'content-type': 'application/grpc' });
        socket.write(Buffer.concat([call, frame(frameTypes.data, Buffer.alloc(5), 1)]));
        await arrived.promise;
        if (code === undefined) socket.destroy();
        else socket.write(reset(code));
        assert.equal(await looksComplete.promise, false);
        socket.destroy();
      });
    }

    for (const headers of [{ 'content-length': '100' }, {}]) {
      test(`a response with the headers ${JSON.stringify(headers)}, also in the cache`, async () => {
        let handler = breakingOff(Promise.resolve(), headers);
        await using gateway = await startEngineGateway(engine, (...both) => handler(...both), {
          route: { cache: true },
        });
        const status = await ask(`${gateway.url}/x`).then(
          (response) => response.status,
          () => 'broken off',
        );
        assert.notEqual(status, 200);
        handler = (_request, response) => void response.end('whole');
        assert.equal((await ask(`${gateway.url}/x`)).body, 'whole');
      });
    }

    test('a response to a client of HTTP/2', async () => {
      const cut = Promise.withResolvers<void>();
      await using gateway = await startEngineGateway(engine, breakingOff(cut.promise));
      const client = new Http2Client(gateway.url);
      const stream = client.open('/x', { ':method': 'GET' }).end();
      await once(stream, 'data');
      cut.resolve();
      await assert.rejects(once(stream, 'end'), /INTERNAL_ERROR/);
      client.close();
    });

    test('a response to a client of HTTP/1.0', async () => {
      const cut = Promise.withResolvers<void>();
      await using gateway = await startEngineGateway(engine, breakingOff(cut.promise));
      const socket = connect(gateway.port, '127.0.0.1');
      socket.write('GET /x HTTP/1.0\r\nHost: localhost\r\n\r\n');
      socket.on('data', (chunk) => chunk.includes('part') && cut.resolve());
      await assert.rejects(once(socket, 'end'), { code: 'ECONNRESET' });
    });
  });
}
