import assert from 'node:assert/strict';
import { execFile, spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { after, afterEach, before, test } from 'node:test';
import { connect } from 'node:tls';
import { promisify } from 'node:util';
import { CertificateAuthority } from '../../../fixtures/certificates.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { until } from '../../../fixtures/until.ts';
import { type RunningGateway, startRunningGateway } from '../../../gateway/support/running-gateway.ts';

const directory = await temporaryFolder();
after(() => directory[Symbol.asyncDispose]());

let authority: CertificateAuthority;
let gateway: RunningGateway;
before(() => {
  authority = new CertificateAuthority(directory.path, 'authority');
});
afterEach(() => gateway.stop());

test('clients choose HTTP/2 in the handshake', async () => {
  const { certFile, keyFile } = authority.issue('edge');
  gateway = await startRunningGateway({ tls: { certFile, keyFile } });
  const url = `https://127.0.0.1:${gateway.port}/web/x`;
  const authorization = `Authorization: Bearer ${await gateway.token()}`;
  const fixed = [
    '--silent',
    '--cacert',
    authority.caFile,
    '--write-out',
    ' %{http_version}',
    '--header',
    authorization,
  ];
  for (const [option, version] of [
    ['--http2', '2'],
    ['--http1.1', '1.1'],
  ] as const) {
    const { stdout } = await promisify(execFile)('curl', [...fixed, option, url]);
    assert.equal(stdout, `{"ok":true} ${version}`);
  }
  const options = { host: '127.0.0.1', port: gateway.port, ca: readFileSync(authority.caFile) };
  for (const protocols of [
    ['http/1.1', 'h2'],
    ['h2', 'http/1.1'],
  ]) {
    const socket = connect({ ...options, ALPNProtocols: protocols });
    await once(socket, 'secureConnect');
    assert.equal(socket.alpnProtocol, protocols[0], 'the order of the client counts');
    socket.destroy();
  }
});

test('when a client of HTTP/2 dies, its event streams end at the upstream', async () => {
  const { certFile, keyFile } = authority.issue('edge');
  gateway = await startRunningGateway({ tls: { certFile, keyFile } });
  gateway.web.respondWith((_request, response) => {
    response.writeHead(200, { 'content-type': 'text/event-stream' }).write('data: 1\n\n');
  });
  const authorization = `Authorization: Bearer ${await gateway.token()}`;
  const url = `https://127.0.0.1:${gateway.port}/web/events`;
  const client = spawn('curl', [
    '--silent',
    '--no-buffer',
    '--http2',
    '--cacert',
    authority.caFile,
    '--header',
    authorization,
    url,
  ]);
  await once(client.stdout, 'data');
  client.kill('SIGKILL');
  await until('the upstream is free', () => gateway.web.aborted() === 1);
});
