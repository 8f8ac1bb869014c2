import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect as connectHttp2, createServer as createHttp2Server } from 'node:http2';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { listen } from './listen.ts';
import { offerHttp2 } from './offer-http2.ts';

const host = '127.0.0.1';
const credentials = await newCredentials();
const get = 'GET / HTTP/1.1\r\nHost: test\r\n';

async function newCredentials() {
  await using directory = await temporaryFolder();
  const { certFile, keyFile } = new CertificateAuthority(directory.path, 'ours').issue('server');
  return { cert: readFileSync(certFile), key: readFileSync(keyFile), ALPNProtocols: ['h2', 'http/1.1'] };
}

async function start(t, hasTls, hasHttp2, drainMs) {
  const server = hasTls ? createTlsServer(credentials) : createServer();
  const http2 = createHttp2Server();
  if (hasHttp2) offerHttp2(server, (socket) => http2.emit('connection', socket));
  const { port, url, stop } = await listen(server, { name: 'test', host, port: 0, portFlag: '-', drainMs });
  const open = async (sent, { shakesHands = hasTls, protocol = 'http/1.1' } = {}) => {
    const options = { host, port, allowHalfOpen: true, rejectUnauthorized: false, ALPNProtocols: [protocol] };
    const socket = (shakesHands ? connectTls : connect)(options).on('error', () => {});
    t.after(() => socket.destroy());
    await once(server, shakesHands ? 'secureConnection' : 'connection');
    socket.write(sent);
    return socket;
  };
  return { server, http2, url, open, stop };
}

for (const hasTls of [false, true]) {
  test(`${hasTls ? 'with' : 'without'} TLS, a stop does not take a call by HTTP/2 for silence`, async (t) => {
    const { http2, url, open, stop } = await start(t, hasTls, true, 600_000);
    const silent = await open('');
    const session = connectHttp2(url, { rejectUnauthorized: false });
    const body = text(session.request());
    const [, response] = await once(http2, 'request');
    const stopped = stop();
    await until('the silent one is closed', () => !silent.resume().readable, 5_000);
    response.end('finished');
    assert.equal(await body, 'finished');
    session.close();
    await stopped;
  });

  for (const hasHttp2 of [false, true]) {
    const kind = `${hasTls ? 'with' : 'without'} TLS and ${hasHttp2 ? 'with' : 'without'} HTTP/2`;

    test(`${kind}, a stop closes silent connections while it lets a request finish`, async (t) => {
      const { server, open, stop } = await start(t, hasTls, hasHttp2, 600_000);
      const silent = [await open('', { shakesHands: false }), await open('')];
      if (hasTls) silent.push(await open('\x16\x03\x01', { shakesHands: false }));
      const caller = await open(`${get}\r\n`);
      const [, response] = await once(server, 'request');
      const stopped = stop();
      await until('they are closed', () => silent.every((socket) => !socket.resume().readable), 5_000);
      response.end('finished');
      assert.match(await text(caller), /finished$/);
      await stopped;
    });

    test(`${kind}, no peer that has fallen silent holds up a stop beyond its deadline`, async (t) => {
      const { server, open, stop } = await start(t, hasTls, hasHttp2, 0);
      await open(get);
      await open('PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n', { protocol: 'h2' });
      await open(`${get}Connection: upgrade\r\nUpgrade: websocket\r\n\r\n`);
      await once(server, 'upgrade');
      const onStopped = t.mock.fn();
      void stop().then(onStopped);
      await until('it has stopped', () => onStopped.mock.callCount() > 0, 5_000);
    });
  }
}
