import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { until } from '../fixtures/until.ts';
import { start } from './own-routes.fixture.ts';
import { ask } from './support/ask.ts';
import { engines } from './support/running-gateway.ts';

/**
 * Starts a gateway with a route for each engine. Like Python's `http.server`, the upstream does not read a body that it
 * does not expect, and serves the next request unless it was asked to close the connection.
 */
async function startWithSimpleServer(t) {
  const served = [];
  const sockets = new Set();
  const upstream = createServer((socket) => {
    sockets.add(socket.on('error', () => {}).on('close', () => sockets.delete(socket)));
    let unread = '';
    let isClosing = false;
    socket.on('data', (bytes) => {
      const heads = `${unread}${bytes}`.split('\r\n\r\n');
      unread = heads.pop();
      for (const head of heads) {
        if (isClosing) return;
        served.push(head.split(' ', 2).join(' '));
        isClosing = /^connection: close$/im.test(head);
        socket.write('HTTP/1.1 200 OK\r\ncontent-length: 0\r\n\r\n');
      }
    });
  });
  t.after(() => upstream.close());
  await once(upstream.listen(0, '127.0.0.1'), 'listening');
  const methods = ['GET', 'HEAD', 'DELETE', 'OPTIONS', 'PROPFIND'];
  const routes = engines.map((engine) => ({ path: `/${engine}`, transparent: true, engine, methods }));
  const web = { instances: [`http://127.0.0.1:${upstream.address().port}`], healthCheck: 'none' };
  return { gateway: await start(t, routes, { upstreams: { web } }), methods, served, sockets };
}

test('a body that the upstream does not expect does not become a request that has passed no guard', async (t) => {
  const { gateway, methods, served, sockets } = await startWithSimpleServer(t);
  const body = 'POST /admin HTTP/1.1\r\nhost: a\r\n\r\n';
  const handshake = { headers: { connection: 'upgrade', upgrade: 'websocket' }, method: 'GET' };
  for (const engine of engines) {
    for (const request of [...methods.map((method) => ({ method })), handshake]) {
      const what = `${engine} ${JSON.stringify(request)}`;
      assert.equal((await ask(`${gateway.url}/${engine}`, { ...request, body })).status, 200, what);
      await until(`the connection is closed after ${what}`, () => sockets.size === 0);
      assert.deepEqual(served.splice(0), [`${request.method} /${engine}`], what);
    }
  }
});
