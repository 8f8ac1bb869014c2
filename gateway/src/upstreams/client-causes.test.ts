import assert from 'node:assert/strict';
import { once } from 'node:events';
import { request } from 'node:http';
import { describe, test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { ask } from '../testing/ask.ts';
import { allEngines, type EngineGateway, startEngineGateway } from '../testing/engine-gateway.ts';
import type { RequestHandler } from '../testing/recording-upstream.ts';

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
