import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { constants, type ServerHttp2Stream } from 'node:http2';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { lastingPort } from '../../fixtures/lasting-port.ts';
import { until } from '../../fixtures/until.ts';
import { ask } from '../support/ask.ts';
import { allEngines, type EngineGateway, startEngineGateway } from '../support/engine-gateway.ts';
import { Http2Client } from '../support/http2-client.ts';
import { frame, frameTypes, headersFrame, openFrames } from '../support/http2-frames.ts';
import type { RequestHandler } from '../support/recording-upstream.ts';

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

/** Node resets the stream with NO_ERROR after the response, because nothing has read the upload. */
function refuseStream(stream: ServerHttp2Stream): void {
  stream.respond({ ':status': 413 });
  stream.end('no');
}

for (const engine of allEngines) {
  describe(`a streamed upload, by ${engine}`, () => {
    test('goes to another instance if nothing was sent', async () => {
      const others = await Promise.all([1, 2].map(async () => `http://127.0.0.1:${await lastingPort()}`));
      await using gateway = await startEngineGateway(
        engine,
        (incoming, response) => void text(incoming).then(({ length }) => response.end(String(length))),
        { others },
      );
      const post = () => ask(`${gateway.url}/x`, { method: 'POST', body: 'x'.repeat(70_000) });
      for (const { body } of await Promise.all(Array.from({ length: 4 }, post))) assert.equal(body, '70000');
    });

    test('gets the response of an upstream that refuses it and closes', async () => {
      await using gateway = await startEngineGateway(engine, (incoming) => {
        if (engine === 'http2') refuseStream(incoming.stream);
        else
          incoming.socket.write('HTTP/1.1 413 Too Large\r\nContent-Length: 2\r\n\r\nno', () =>
            incoming.socket.destroy(),
          );
      });
      for (let round = 0; round < 10; round++) {
        const upload = request(`${gateway.url}/x`, { method: 'POST', agent: false }).on('error', () => {});
        const [response] = await once(upload.end(Buffer.alloc(1_500_000)), 'response');
        assert.deepEqual([response.statusCode, await text(response)], [413, 'no']);
      }
    });
  });
}

/** Starts an upload without a length that is long enough to be streamed. */
function upload({ url }: EngineGateway) {
  const outgoing = request(`${url}/x`, { method: 'POST', agent: false }).on('error', () => {});
  outgoing.write(Buffer.alloc(70_000));
  return outgoing;
}

async function failures(gateway: EngineGateway): Promise<number | undefined> {
  await until('the attempt has ended', async () => (await gateway.instances())[0]?.inFlight === 0);
  return (await gateway.instances())[0]?.window.failures;
}

for (const engine of allEngines) {
  describe(`what does not count against an upstream, by ${engine}`, () => {
    test('an upload that is too large or is cancelled', async () => {
      let started = 0;
      const count: RequestHandler = (incoming) => {
        incoming.resume();
        started++;
      };
      await using gateway = await startEngineGateway(engine, count, { route: { maxBodyBytes: 100_000 } });
      const [large, cancelled] = [upload(gateway), upload(gateway)];
      await until('both have reached the upstream', () => started === 2);
      cancelled.destroy();
      const [response] = await once(large.end(Buffer.alloc(70_000)), 'response');
      assert.equal(response.statusCode, 413);
      assert.equal(await failures(gateway), 0);
    });

    test('an upload that stalls', async () => {
      await using gateway = await startEngineGateway(engine, (incoming) => void incoming.resume(), {
        route: { timeoutMs: 1_000 },
      });
      const [response] = await once(upload(gateway), 'response');
      assert.equal(response.statusCode, 408);
      assert.equal(await failures(gateway), 0);
    });

    test("the client's own deadline, and a method that does not exist", async () => {
      await using gateway = await startEngineGateway(engine, ({ url }, response) => {
        if (url === '/503') gateway.clock.advance(5_000);
        if (url !== '/silent') response.writeHead(Number(url?.slice(1))).end();
      });
      const post = (path: string, headers = {}) => ask(gateway.url + path, { method: 'POST', headers, body: 'x' });
      await post('/silent', { 'content-type': 'application/grpc-web', 'grpc-timeout': '50m' });
      await post('/504', { 'connect-timeout-ms': '5000' });
      await post('/503', { 'content-type': 'application/grpc-web', 'grpc-timeout': '5S' });
      await post('/501');
      assert.equal(await failures(gateway), 0);
      await post('/504');
      assert.equal(await failures(gateway), 1);
    });

    test('the time of a slow upload', async () => {
      const arrived = Promise.withResolvers<void>();
      await using gateway = await startEngineGateway(engine, (incoming, response) => {
        incoming.resume().on('end', () => response.end());
        arrived.resolve();
      });
      const slow = upload(gateway);
      await arrived.promise;
      gateway.clock.advance(5_000);
      await once(slow.end(), 'response');
      assert.equal((await gateway.instances())[0]?.latencyMs, 0);
    });
  });
}
