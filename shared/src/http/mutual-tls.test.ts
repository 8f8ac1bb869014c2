import assert from 'node:assert/strict';
import { copyFile, writeFile } from 'node:fs/promises';
import { createServer as createPlainServer } from 'node:http';
import { createServer } from 'node:https';
import { join } from 'node:path';
import { after, before, type TestContext, test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { recordingLog } from '@grapevine/test/fixtures/recording-log.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { listen } from './listen.ts';
import { MutualTls, type TlsFiles } from './mutual-tls.ts';

const resources = new AsyncDisposableStack();
after(() => resources.disposeAsync());
let directory: string;
let ours: CertificateAuthority;
let foreign: CertificateAuthority;

before(async () => {
  directory = resources.use(await temporaryFolder()).path;
  ours = new CertificateAuthority(directory, 'ours');
  foreign = new CertificateAuthority(directory, 'foreign');
});

async function opened(t: TestContext, files: TlsFiles) {
  const { log, lines } = recordingLog();
  const tls = await MutualTls.open({ files, logger: log, pollMs: 20 });
  t.after(() => tls.stop());
  return { tls, lines };
}

/** A server that responds with the name in its caller's certificate. */
async function serve(t: TestContext, tls: MutualTls): Promise<string> {
  const options = { ...tls.credentials, requestCert: true, rejectUnauthorized: true };
  const server = createServer(options, (request, response) => {
    // Every request opens a new connection, so that it uses the server's current certificate.
    response.setHeader('connection', 'close');
    response.end(String((request.socket as TLSSocket).getPeerCertificate().subject.CN));
  });
  tls.onChange((credentials) => server.setSecureContext(credentials));
  const listening = await listen(server, { name: 'test', host: '127.0.0.1', port: 0, portFlag: '', drainMs: 100 });
  t.after(() => listening.stop());
  assert.match(listening.url, /^https:/);
  return listening.url;
}

async function callerName(tls: MutualTls, url: string): Promise<string> {
  return (await tls.fetch(url, {})).text();
}

test('two processes with certificates of one authority accept each other', async (t) => {
  const { tls: server } = await opened(t, ours.issue('server'));
  const { tls: client } = await opened(t, ours.issue('client'));
  assert.equal(await callerName(client, await serve(t, server)), 'client');
});

test('clients and servers with certificates of another authority are rejected', async (t) => {
  const { tls: server } = await opened(t, ours.issue('server'));
  const { tls: stranger } = await opened(t, { ...foreign.issue('client'), caFile: ours.caFile });
  await assert.rejects(callerName(stranger, await serve(t, server)));
  const { tls: client } = await opened(t, ours.issue('client'));
  const { tls: impostor } = await opened(t, { ...foreign.issue('server'), caFile: ours.caFile });
  await assert.rejects(callerName(client, await serve(t, impostor)));
});

test('an empty or truncated file of authorities changes nothing', async (t) => {
  const files = ours.issue('server');
  const caFile = join(directory, 'changing-ca.pem');
  await copyFile(files.caFile, caFile);
  const { tls, lines } = await opened(t, { ...files, caFile });
  const { ca } = tls.credentials;
  await writeFile(caFile, Buffer.from(`# Autorit\u00e9\n${ca}`, 'latin1'));
  await tls.reload();
  assert.match(String(tls.credentials.ca), /^# Autorit/, 'text between certificates does not count');
  await writeFile(caFile, String(ca));
  await tls.reload();
  for (const text of ['', '# nothing\n', String(ca).slice(0, 200), `${ca}${String(ca).slice(0, 200)}`]) {
    const refusals = lines.length;
    await writeFile(caFile, text);
    await tls.reload();
    assert.ok(lines.length > refusals, JSON.stringify(text));
    assert.equal(tls.credentials.ca, ca);
  }
});

test('requests without TLS are not sent', async (t) => {
  const { tls } = await opened(t, ours.issue('client'));
  let requests = 0;
  const server = createPlainServer((_request, response) => void response.end(String(++requests)));
  const options = { name: 'test', host: '127.0.0.1', port: 0, portFlag: '', drainMs: 100 };
  const listening = await listen(server, options);
  t.after(() => listening.stop());
  await assert.rejects(tls.fetch(listening.url, {}), /expected https/);
  assert.equal(requests, 0);
});

test('changed certificates are used for new connections, on both sides, without a restart', async (t) => {
  const { tls: server, lines } = await opened(t, ours.issue('server'));
  const files = ours.issue('client');
  const { tls: client } = await opened(t, files);
  const url = await serve(t, server);
  assert.equal(await callerName(client, url), 'client');
  const next = ours.issue('next');
  await copyFile(next.certFile, files.certFile);
  await copyFile(next.keyFile, files.keyFile);
  await until('the next name', async () => (await callerName(client, url)) === 'next', 30_000);
  ours.issue('server');
  await until(
    'the server took its new one',
    () => lines.some((line) => line.includes('reloaded the certificates')),
    30_000,
  );
  assert.equal(await callerName(client, url), 'next');
});

test('certificates that do not match change nothing, and a process does not start with them', async (t) => {
  const files = ours.issue('server');
  const { tls, lines } = await opened(t, files);
  const { credentials } = tls;
  await writeFile(files.keyFile, 'no key\n');
  await until('the reason', () => lines.some((line) => line.includes('cannot use the certificates')), 30_000);
  assert.equal(tls.credentials, credentials);
  const { log } = recordingLog();
  await assert.rejects(MutualTls.open({ files, logger: log }));
  await assert.rejects(MutualTls.open({ files: { ...files, caFile: join(directory, 'absent') }, logger: log }), {
    code: 'CONFIG_INVALID',
  });
});
