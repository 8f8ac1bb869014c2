import assert from 'node:assert/strict';
import { once } from 'node:events';
import { get } from 'node:http';
import { test } from 'node:test';
import { allEngines, startEngineGateway } from '../support/engine-gateway.ts';
import { Http2Client } from '../support/http2-client.ts';

const cookies = Array.from({ length: 12 }, (_, index) => `part${index}=${'x'.repeat(4_000)}`);

for (const engine of allEngines) {
  test(`${engine}: a response with 47 KiB of headers reaches clients of both protocols`, async (t) => {
    await using gateway = await startEngineGateway(engine, (_request, response) => {
      response.writeHead(200, { 'set-cookie': cookies }).end();
    });
    const [response] = await once(get(gateway.url, { maxHeaderSize: 64 * 1024 }), 'response');
    assert.equal(response.resume().statusCode, 200);
    assert.deepEqual(response.headers['set-cookie'], cookies);

    const client = new Http2Client(gateway.url);
    t.after(() => client.close());
    assert.deepEqual((await client.ask('/')).headers['set-cookie'], cookies);
  });
}
