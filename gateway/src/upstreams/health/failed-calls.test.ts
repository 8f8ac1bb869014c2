import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:http2';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

/** An empty message of gRPC. */
const message = Buffer.alloc(5);

/** Returns the URL of a server that sends its status in trailers, as Connect's servers do even without a message. */
async function startInstance(t, status) {
  const server = createServer().on('stream', (stream) => {
    stream.on('error', () => {}).resume();
    stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
    stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': status }));
    stream.end(status === '0' ? message : undefined);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  t.after(() => server.close());
  return `http://127.0.0.1:${server.address().port}`;
}

test('failures in trailers eject an instance, and mistakes of callers do not', async (t) => {
  const instances = await Promise.all(['14', '3', '0'].map((status) => startInstance(t, status)));
  const gateway = await startRunningGateway({
    upstreams: { rpc: { instances, healthCheck: 'none' } },
    routes: [{ name: 'rpc', path: '/**', upstream: 'rpc', engine: 'http2', scopes: 'public' }],
    ejection: { failures: 1 },
  });
  const session = connect(gateway.url).on('error', () => {});
  t.after(() => session.destroy());
  t.after(() => gateway.stop());
  const states = await until('an instance is ejected', async () => {
    const call = session.request({ ':method': 'POST', ':path': '/test.Echo/Call', 'content-type': 'application/grpc' });
    await once(call.end(message).resume(), 'close');
    const { upstreams } = await (await fetch(`${gateway.adminUrl}/upstreams`)).json();
    const states = upstreams.find(({ name }) => name === 'rpc').instances.map(({ state }) => state);
    return states.includes('ejected') && states;
  });
  assert.deepEqual(states, ['ejected', 'sound', 'sound']);
});
