import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { serveHealth } from '@grapevine/shared/run-service/health.ts';
import { processAsker } from './ask-process.ts';
import { checkProcess } from './check-process.ts';

async function kindWith(serve, timeoutMs) {
  await using server = createServer(serve);
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const { port } = server.address();
  const forClients = { publicHost: '127.0.0.1', publicPort: port };
  const process = { role: 'gateway', host: '127.0.0.2', url: `http://127.0.0.1:${port}`, ...forClients };
  const { kind } = await checkProcess(process, processAsker(), timeoutMs);
  server.closeAllConnections();
  return kind;
}

test("a gateway's port for clients is checked at its own address", async () => {
  assert.equal(await kindWith(serveHealth), undefined);
});

test('a path that loses large packets is told from a process that hangs', async () => {
  const onlySmall = (request, response) => request.rawHeaders.join().length < 1_300 && serveHealth(request, response);
  const kinds = await Promise.all([kindWith(onlySmall, 1_500), kindWith(() => {}, 1_500)]);
  assert.deepEqual(kinds, ['large-packets', 'stalled']);
});

test('one large request that is late says nothing about the path', async () => {
  let requests = 0;
  const dropFirst = (request, response) => ++requests === 1 || serveHealth(request, response);
  assert.equal(await kindWith(dropFirst, 1_500), undefined);
});

test('a healthy process gets one request', async () => {
  let requests = 0;
  await kindWith((request, response) => {
    requests++;
    serveHealth(request, response);
  });
  assert.equal(requests, 1);
});

test('a known host is checked without the name server', async ({ mock }) => {
  await using server = createServer().listen(0, '127.0.0.1');
  await once(server, 'listening');
  const planned = { role: 'gateway', host: 'a.test', url: 'http://a.test', publicPort: server.address().port };
  const failures = [null, Object.assign(new Error('the name server does not respond'), { code: 'EAI_AGAIN' })];
  const found = [{ address: '127.0.0.1', family: 4 }];
  mock.method(dns, 'lookup', (_host, _options, done) => setImmediate(done, failures.shift(), found));
  for (let check = 0; check < 2; check++) assert.deepEqual(await checkProcess(planned, async () => ''), planned);
});
