import assert from 'node:assert/strict';
import { once } from 'node:events';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { createSecureServer, type Http2SecureServer } from 'node:http2';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { getCACertificates, setDefaultCACertificates } from 'node:tls';
import { CertificateAuthority } from '../../fixtures/certificates.ts';
import { echoWebSocket } from '../support/echo-websockets.ts';
import { engines, type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const directory = mkdtempSync(join(tmpdir(), 'grapevine-tls-upstreams-'));
const trusted = getCACertificates();
after(() => {
  setDefaultCACertificates(trusted);
  rmSync(directory, { recursive: true });
});

for (const engine of engines) {
  describe(`an https upstream that offers HTTP/2 and HTTP/1.1, by ${engine}`, () => {
    let upstream: Http2SecureServer;
    let gateway: RunningGateway;

    before(async () => {
      const authority = new CertificateAuthority(directory, engine);
      const { certFile, keyFile } = authority.issue('upstream');
      setDefaultCACertificates([...trusted, readFileSync(authority.caFile, 'utf8')]);
      const credentials = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
      upstream = createSecureServer({ ...credentials, allowHTTP1: true }, (request, response) => {
        request.resume().once('end', () => response.end(`${request.method} by ${request.httpVersion}`));
      });
      upstream.on('upgrade', (request, socket) => echoWebSocket(request, socket));
      upstream.listen(0, '127.0.0.1');
      await once(upstream, 'listening');
      const web = [`https://127.0.0.1:${(upstream.address() as AddressInfo).port}`];
      gateway = await startRunningGateway({ upstreams: { web } }, engine);
    });
    after(async () => {
      await gateway.stop();
      upstream.close();
    });

    test('WebSockets open, before and after other requests', async () => {
      const headers = { authorization: `Bearer ${await gateway.token()}` };
      for (let round = 0; round < 3; round++) {
        // Node's WebSocket accepts headers, but its type is that of the browser's.
        const options = { headers } as unknown as string[];
        const socket = new WebSocket(`ws://127.0.0.1:${gateway.port}/web/graphql`, options);
        await new Promise<void>((resolve, reject) => {
          socket.onopen = () => resolve();
          socket.onerror = () => reject(new Error('refused'));
        });
        const echoed = once(socket, 'message') as Promise<[MessageEvent<string>]>;
        socket.send('a');
        assert.equal((await echoed)[0].data, 'a');
        socket.close();
        for (const method of ['GET', 'POST']) {
          const response = await gateway.fetch('/web/x', { method });
          assert.deepEqual([response.status, await response.text()], [200, `${method} by 1.1`]);
        }
      }
    });
  });
}
