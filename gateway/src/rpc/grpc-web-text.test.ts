import assert from 'node:assert/strict';
import { test } from 'node:test';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

test('a stream of gRPC-Web in Base64 is cut off when its token expires', async (context) => {
  const gateway = await startRunningGateway();
  context.after(() => gateway.stop());
  const headers = { 'content-type': 'application/grpc-web-text+proto' };
  gateway.web.respondWith((_request, response) => response.writeHead(200, headers).flushHeaders());
  const response = await gateway.fetch('/web/x', { method: 'POST', headers, body: 'AAAAAAA=' });
  assert.equal(response.status, 200);
  gateway.clock.advance(2 * 3_600_000);
  await assert.rejects(response.text());
});
