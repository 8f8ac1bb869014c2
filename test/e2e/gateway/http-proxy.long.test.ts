import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { test } from 'node:test';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { startCluster, stopCluster } from '../cluster.ts';
import { spawnGrapevine } from '../command.ts';

test('with a proxy in the environment, a cluster on this machine starts and is used without it', async () => {
  const asked: string[] = [];
  const proxy = createServer((request, response) => {
    asked.push(`${request.method} ${request.url}`);
    response.writeHead(502).end();
  });
  proxy.on('connect', (request, socket) => {
    asked.push(`CONNECT ${request.url}`);
    socket.end('HTTP/1.1 502 Bad Gateway\r\n\r\n');
  });
  proxy.listen(0, '127.0.0.1');
  await once(proxy, 'listening');
  const url = `http://127.0.0.1:${(proxy.address() as AddressInfo).port}`;
  const environment = {
    NODE_USE_ENV_PROXY: '1',
    HTTP_PROXY: url,
    HTTPS_PROXY: url,
    ALL_PROXY: url,
    NO_PROXY: 'example.org',
  };

  await using resources = new AsyncDisposableStack();
  resources.defer(() => void proxy.close());
  const { path: dataDir } = resources.use(await temporaryFolder());
  resources.adopt(await startCluster({ dataDir, nodes: 2, environment }), stopCluster);
  for (const args of [['publish', 'hello', 'world', '--acks', '2'], ['status']]) {
    const { child, ended } = spawnGrapevine([...args, '--data-dir', dataDir], environment);
    const [errors] = await Promise.all([text(child.stderr), text(child.stdout)]);
    assert.equal(await ended, 0, errors);
  }
  assert.deepEqual(asked, []);
});
