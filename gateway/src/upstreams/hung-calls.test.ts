import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startRunningGateway } from '../testing/running-gateway.ts';

/** An empty message of gRPC. */
const message = Buffer.alloc(5);

/** Opens a call through a gateway. Its upstream responds to no health check, but calls `onCheck` with its side of the call. */
async function openCall(t, onCheck) {
  const seen = { call: undefined, checks: 0, status: undefined };
  const upstream = createServer().on('stream', (stream, { ':path': path }) => {
    stream.on('error', () => {});
    if (path !== '/readyz') {
      seen.call = stream;
      stream.respond({ 'content-type': 'application/grpc' });
      stream.write(message);
    } else if (seen.call !== undefined) {
      seen.checks++;
      onCheck(seen.call);
    }
  });
  await once(upstream.listen(0, '127.0.0.1'), 'listening');
  const gateway = await startRunningGateway({
    upstreams: { rpc: [`http://127.0.0.1:${upstream.address().port}`] },
    routes: [{ name: 'rpc', path: '/**', upstream: 'rpc', engine: 'http2', scopes: 'public' }],
    healthCheck: { intervalMs: 100, timeoutMs: 300 },
  });
  const session = connect(gateway.url);
  t.after(async () => {
    session.destroy();
    await gateway.stop();
    upstream.close();
  });
  const call = session.request({ ':method': 'POST', ':path': '/test.Echo/Call', 'content-type': 'application/grpc' });
  call.on('trailers', (trailers) => (seen.status = trailers['grpc-status']));
  await once(call, 'data');
  return seen;
}

test('a call ends with UNAVAILABLE when its upstream hangs, so that the client tries another instance', async (t) => {
  const seen = await openCall(t, () => {});
  await until('the call ends', () => seen.status !== undefined || seen.checks > 10);
  assert.equal(seen.status, '14');
});

test('a call continues while its upstream is too busy for health checks, but still sends data', async (t) => {
  const seen = await openCall(t, (call) => call.write(message));
  await until('many checks have failed', () => seen.status !== undefined || seen.checks > 6);
  assert.equal(seen.status, undefined);
});
