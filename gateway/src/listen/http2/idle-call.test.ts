import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { test } from 'node:test';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { echoMethod, startEchoServer } from '@grapevine/test/gateway/support/echo-calls.ts';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

for (const scheme of ['http', 'https']) {
  test(`an idle call by ${scheme} stays open while its client responds to PINGs`, async (t) => {
    await using directory = await temporaryFolder();
    const authority = new CertificateAuthority(directory.path, 'edge');
    const { certFile, keyFile } = authority.issue('gateway');
    const upstream = await startEchoServer();
    upstream.respondWith((call) => call.write(Buffer.from('begun')));
    const gateway = await startRunningGateway({
      upstreams: { rpc: [upstream.url] },
      routes: [{ name: 'rpc', path: '/test.Echo/**', upstream: 'rpc', engine: 'http2', scopes: 'public' }],
      requestTimeoutMs: 3_000,
      ...(scheme === 'https' ? { tls: { certFile, keyFile } } : {}),
    });
    const session = connect(`${scheme}://127.0.0.1:${gateway.port}`, { ca: readFileSync(authority.caFile) });
    t.after(async () => {
      session.destroy();
      await gateway.stop();
      upstream.stop();
    });
    let pings = 0;
    session.on('ping', () => pings++);
    const stream = session.request({ ':method': 'POST', ':path': echoMethod, 'content-type': 'application/grpc' });
    await once(stream, 'data');
    await until('the timeout has passed', () => pings >= 3 || stream.closed);
    assert.equal(stream.closed, false);
  });
}
