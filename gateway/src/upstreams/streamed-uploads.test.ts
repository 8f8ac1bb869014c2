import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import { text } from 'node:stream/consumers';
import { describe, test } from 'node:test';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { ask } from '../testing/ask.ts';
import { allEngines, startEngineGateway } from '../testing/engine-gateway.ts';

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
