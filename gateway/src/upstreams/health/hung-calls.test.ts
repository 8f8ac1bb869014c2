import assert from 'node:assert/strict';
import { once } from 'node:events';
import { writeFile } from 'node:fs/promises';
import { connect, createServer } from 'node:http2';
import { connect as connectTcp, createServer as createTcpServer } from 'node:net';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';
import { UpstreamInstance } from './upstream-instance.ts';

/** An empty message of gRPC. */
const message = Buffer.alloc(5);

/** Begins a response to each request, by default except to health checks. Nothing gets out once it hangs. */
async function startUpstream(t, passesChecks = false) {
  const upstream = { address: '', checks: 0, hangs: false };
  const server = createServer().on('stream', (stream, { ':path': path, 'content-type': type = 'text/plain' }) => {
    stream.on('error', () => {});
    if (path === '/readyz') {
      upstream.checks++;
      return passesChecks && stream.respond({}, { endStream: true });
    }
    stream.respond({ 'content-type': type });
    stream.write(message);
  });
  const relay = createTcpServer((outer) => {
    const inner = connectTcp(server.address().port, '127.0.0.1');
    outer.pipe(inner).on('data', (bytes) => upstream.hangs || outer.write(bytes));
    for (const socket of [outer, inner]) socket.on('error', () => {});
    outer.on('close', () => inner.destroy());
    // Otherwise it would not read the end of a connection that the server has closed first, and keep the process alive.
    inner.on('close', () => outer.resume());
  });
  for (const one of [server, relay]) {
    await once(one.listen(0, '127.0.0.1'), 'listening');
    t.after(() => one.close());
  }
  return Object.assign(upstream, { address: `127.0.0.1:${relay.address().port}` });
}

async function startGateway(t, instances) {
  const gateway = await startRunningGateway({
    upstreams: { rpc: instances },
    routes: [{ name: 'rpc', path: '/**', upstream: 'rpc', engine: 'http2', scopes: 'public', timeoutMs: 600_000 }],
    healthCheck: { intervalMs: 100, timeoutMs: 300 },
  });
  t.after(() => gateway.stop());
  return gateway;
}

/** Returns an object that gets the `status` of the call when it ends. */
async function openCall(t, gateway) {
  const session = connect(gateway.url).on('error', () => {});
  t.after(() => session.destroy());
  const result = { status: undefined };
  const call = session.request({ ':method': 'POST', ':path': '/test.Echo/Call', 'content-type': 'application/grpc' });
  call.on('error', () => {}).on('trailers', (trailers) => (result.status = trailers['grpc-status']));
  await once(call, 'data');
  return result;
}

test('a call ends with UNAVAILABLE when its upstream hangs, so that the client tries another instance', async (t) => {
  const upstream = await startUpstream(t);
  const call = await openCall(t, await startGateway(t, [`http://${upstream.address}`]));
  upstream.hangs = true;
  assert.equal(await until('the call ends', () => call.status), '14');
});

for (const isSound of [false, true]) {
  test(`it also ends if a ${isSound ? 'sound' : 'sick'} instance has replaced this one, whose checks then stop`, async (t) => {
    await using directory = await temporaryFolder();
    const path = join(directory.path, 'instances');
    const [upstream, next] = [await startUpstream(t), await startUpstream(t, isSound)];
    await writeFile(path, `${upstream.address}\n`);
    const call = await openCall(t, await startGateway(t, { kind: 'file', path }));
    await writeFile(path, `${next.address}\n`);
    await until('the gateway knows the next instance', () => next.checks > 0);
    upstream.hangs = true;
    assert.equal(await until('the call ends', () => call.status), '14');
    const probes = t.mock.method(UpstreamInstance.prototype, 'probe').mock;
    const probesOf = ({ address }) => probes.calls.filter((probe) => probe.this.url === `http://${address}`).length;
    await until('the next instance is checked several times', () => probesOf(next) >= 4);
    assert.equal(probesOf(upstream), 0);
  });
}

test('half a response of a hung upstream does not look complete', async (t) => {
  const upstream = await startUpstream(t);
  const gateway = await startGateway(t, [`http://${upstream.address}`]);
  const response = await fetch(`${gateway.url}/download`);
  upstream.hangs = true;
  await assert.rejects(response.text());
});

test('a quiet call continues while its upstream only misses health checks', async (t) => {
  const upstream = await startUpstream(t);
  const call = await openCall(t, await startGateway(t, [`http://${upstream.address}`]));
  const before = upstream.checks;
  await until('many checks have failed', () => call.status !== undefined || upstream.checks > before + 6);
  assert.equal(call.status, undefined);
});
