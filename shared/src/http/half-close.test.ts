import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { createServer, type RequestListener, type ServerResponse } from 'node:http';
import { createServer as createTlsServer } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { connect as connectTls } from 'node:tls';
import { CertificateAuthority } from '@grapevine/test/fixtures/certificates.ts';
import { temporaryFolder } from '@grapevine/test/fixtures/temporary-folder.ts';
import { type ListeningServer, listen } from './listen.ts';

const address = { name: 'test', host: '127.0.0.1', port: 0, portFlag: '', drainMs: 0 };
const request = (path: string): string => `GET ${path} HTTP/1.1\r\nHost: a\r\n\r\n`;

/** A server whose responses the test ends. */
async function startServer(): Promise<{ server: ListeningServer; next(): Promise<ServerResponse> }> {
  const responses = createServer();
  const server = await listen(responses, address);
  return { server, next: async () => (await once(responses, 'request'))[1] as ServerResponse };
}

test('a client that half-closes after its request gets the response', async () => {
  const { server, next } = await startServer();
  const client = connect(server.port, '127.0.0.1').end(request('/a'));
  const received = text(client);
  const first = await next();
  if (!first.req.socket.readableEnded) await once(first.req.socket, 'end');
  first.end('one');
  assert.match(await received, /^HTTP\/1\.1 200 OK.*one$/s);
  await server.stop();
});

test('a client that half-closes a TLS connection gets the response', async () => {
  await using directory = await temporaryFolder();
  const { certFile, keyFile, caFile } = new CertificateAuthority(directory.path, 'authority').issue('server');
  const respond: RequestListener = ({ socket }, response) => void socket.once('end', () => response.end('one'));
  const credentials = { cert: readFileSync(certFile), key: readFileSync(keyFile) };
  const server = await listen(createTlsServer(credentials, respond), address);
  const options = { port: server.port, host: '127.0.0.1', ca: readFileSync(caFile), allowHalfOpen: true };
  const client = connectTls(options).end(request('/'));
  assert.match(await text(client), /^HTTP\/1\.1 200 OK.*one$/s);
  await server.stop();
});

test('the request of a client that has disconnected is aborted', async () => {
  const { server, next } = await startServer();
  const client = connect(server.port, '127.0.0.1');
  client.write(request('/'));
  const response = await next();
  client.destroy();
  await once(response, 'close');
  assert.equal(response.writableFinished, false);
  await server.stop();
});

test('the request of a client that disconnects while it waits is aborted at once', async (t) => {
  t.mock.timers.enable({ apis: ['setTimeout', 'Date'] });
  const { server, next } = await startServer();
  const client = connect(server.port, '127.0.0.1');
  client.write(request('/'));
  const response = await next();
  t.mock.timers.tick(300);
  client.destroy();
  await once(response.req.socket, 'end');
  for (let ms = 0; ms < 200 && !response.closed; ms += 10) {
    t.mock.timers.tick(10);
    // The client's system rejects what is written, which arrives after some turns of the event loop.
    for (let turns = 0; turns < 100; turns++) await new Promise((resolve) => setImmediate(resolve));
  }
  assert.equal(response.closed, true);
  await server.stop();
});

test('a request of a gateway ends as soon as it closes its side', async () => {
  const { server, next } = await startServer();
  const client = connect(server.port, '127.0.0.1');
  client.write('GET / HTTP/1.1\r\nHost: a\r\nGrapevine-Identity: a\r\n\r\n');
  const received = text(client);
  const response = await next();
  client.end();
  await once(response, 'close');
  assert.equal(await received, '');
  await server.stop();
});

test('a silent stream is aborted after its client has disconnected', async () => {
  const { server, next } = await startServer();
  const client = connect(server.port, '127.0.0.1');
  client.write(request('/'));
  const response = await next();
  response.write('an event');
  await once(client, 'data');
  client.destroy();
  await once(response, 'close');
  await server.stop();
});
