import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:http2';
import { describe, test } from 'node:test';
import { headersByName } from './headers-by-name.ts';
import { ask } from './testing/ask.ts';
import { allEngines, startEngineGateway } from './testing/engine-gateway.ts';
import { engines } from './testing/running-gateway.ts';

/** UTF-8, with one character for each byte. */
const disposition = Buffer.from('attachment; filename="Köln-東.txt"').toString('latin1');
const metadata = { 'tag-bin': ['AQ', 'AgM'], tag: ['a, b', 'c'] };

function metadataIn(lines: readonly string[]): object {
  const { 'tag-bin': binary, tag } = headersByName(lines);
  return { 'tag-bin': binary, tag };
}

for (const engine of allEngines) {
  describe(`headers pass unchanged, by ${engine}`, () => {
    for (const length of [{ 'content-length': '2' }, {}]) {
      test(`a file name in UTF-8, after the headers ${JSON.stringify(length)}`, async () => {
        let received: unknown;
        const headArrived = Promise.withResolvers<void>();
        await using gateway = await startEngineGateway(engine, (request, response) => {
          received = request.headers['content-disposition'];
          const lines = Object.entries({ ...length, 'content-disposition': disposition, connection: 'close' });
          if (engine === 'http2') response.writeHead(200, Object.fromEntries(lines.slice(0, -1)));
          else
            request.socket.write(
              `HTTP/1.1 200 OK\r\n${lines.map((line) => `${line.join(': ')}\r\n`).join('')}\r\n`,
              'latin1',
            );
          if ('content-length' in length) headArrived.resolve();
          void headArrived.promise.then(() => (engine === 'http2' ? response : request.socket).end('ok'));
        });
        const response = await fetch(`${gateway.url}/x`, {
          method: 'PUT',
          headers: { 'content-disposition': disposition },
          body: 'x',
        });
        headArrived.resolve();
        assert.equal(await response.text(), 'ok');
        assert.equal(response.headers.get('content-disposition'), disposition);
        assert.equal(received, disposition);
      });
    }

    test('repeated metadata of a call', async () => {
      let received: object | undefined;
      await using gateway = await startEngineGateway(engine, (request, response) => {
        received = metadataIn(request.rawHeaders);
        response.writeHead(200, { 'content-type': 'application/grpc-web', ...metadata }).end();
      });
      const session = connect(gateway.url);
      const call = session.request({
        ':method': 'POST',
        ':path': '/a.B/C',
        'content-type': 'application/grpc-web',
        ...metadata,
      });
      const [, , lines] = await once(call.end(Buffer.alloc(5)), 'response');
      session.destroy();
      assert.deepEqual([received, metadataIn(lines)], [metadata, metadata]);
    });
  });
}

for (const engine of engines) {
  test(`a transfer coding that would lose its label gets 502, by ${engine}`, async () => {
    await using gateway = await startEngineGateway(engine, ({ socket }) => {
      socket.end('HTTP/1.1 200 OK\r\nTransfer-Encoding: gzip, chunked\r\n\r\n1\r\nx\r\n0\r\n\r\n');
    });
    assert.equal((await ask(`${gateway.url}/x`)).status, 502);
  });
}
