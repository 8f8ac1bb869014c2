import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer, type Server } from 'node:https';
import type { AddressInfo } from 'node:net';
import { after, before, describe, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import type { TlsFiles } from '@grapevine/shared/http/mutual-tls.ts';
import { MutualTls } from '@grapevine/shared/http/mutual-tls.ts';
import { CertificateAuthority } from '../../fixtures/certificates.ts';
import { recordingLog } from '../../fixtures/recording-log.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { until } from '../../fixtures/until.ts';
import { engines, type RunningGateway, startRunningGateway } from '../support/running-gateway.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let authority: CertificateAuthority;
let foreign: CertificateAuthority;

before(async () => {
  const { path } = resources.use(await temporaryFolder());
  authority = new CertificateAuthority(path, 'ours');
  foreign = new CertificateAuthority(path, 'foreign');
});

/** Starts a server that responds with the serial number of the certificate that its caller shows. */
async function startUpstream(files: TlsFiles): Promise<Server> {
  const tls = resources.use(asDisposable(await MutualTls.open({ files, logger: recordingLog().log })));
  const options = { ...tls.credentials, requestCert: true, rejectUnauthorized: true };
  const server = createServer(options, (request, response) => {
    response.setHeader('connection', 'close');
    request.resume().once('end', () => response.end((request.socket as TLSSocket).getPeerCertificate().serialNumber));
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  resources.defer(() => void server.close());
  return server;
}

const asDisposable = (tls: MutualTls): MutualTls & AsyncDisposable =>
  Object.assign(tls, { [Symbol.asyncDispose]: () => tls.stop() });

const urlOf = (server: Server): string => `https://127.0.0.1:${(server.address() as AddressInfo).port}`;

for (const engine of engines) {
  describe(`gateway.upstreamTls, by ${engine}`, () => {
    let gateway: RunningGateway;

    before(async () => {
      const web = [urlOf(await startUpstream(authority.issue(`bff-${engine}`)))];
      const mobile = [urlOf(await startUpstream(foreign.issue(`bff-${engine}`)))];
      const upstreamTls = authority.issue(`gateway-${engine}`);
      gateway = await startRunningGateway({ upstreams: { web, mobile }, upstreamTls }, engine);
    });
    after(() => gateway.stop());

    test('shows its certificate to BFFs, and a new one as soon as the files change', async () => {
      const shown = async (): Promise<string> => {
        const response = await gateway.fetch('/web/x');
        assert.equal(response.status, 200);
        return response.text();
      };
      const first = await shown();
      assert.match(first, /^[0-9A-F]+$/);
      authority.issue(`gateway-${engine}`);
      await until('the new certificate is shown', async () => (await shown()) !== first);
      const metrics = await (await fetch(`${gateway.adminUrl}/metrics`)).text();
      assert.match(metrics, /^grapevine_certificate_seconds_left\{option="gateway\.upstreamTls"\} \d+$/m);
    });

    test('sends nothing to a BFF with a certificate of another authority, and says why', async () => {
      const response = await gateway.fetch('/mobile/v1/topics');
      const { code, detail } = (await response.json()) as { code: string; detail: string };
      assert.deepEqual([response.status, code], [503, 'INTERNAL_AUTH_FAILED']);
      assert.match(detail, /cannot trust the service behind it, because of its certificate \(/);
    });
  });
}
