import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, test } from 'node:test';
import { start } from './own-routes.fixture.ts';
import { engines, startRunningGateway } from './support/running-gateway.ts';

/** gunicorn closes a connection after this time without a request, and does not announce that. */
const serverIdleMs = 2_000;

describe('no request is sent on a connection that a server may be closing', { concurrency: true }, () => {
  for (const engine of engines) {
    test(engine, async (t) => {
      const sockets = [];
      const server = createServer({ keepAliveTimeout: 0 }, ({ socket }, response) => {
        sockets.push(socket);
        response.end();
      });
      // With a listener, the server leaves the connection open.
      server.on('timeout', () => {});
      t.after(() => server.close().closeAllConnections());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const web = { instances: [`http://127.0.0.1:${server.address().port}`], healthCheck: 'none' };
      const gateway = await start(t, [{ path: '/', engine }], { upstreams: { web } });

      await gateway.raw('/');
      // The gateway runs in this process, so its shorter timer fires first however busy the machine is.
      const [first] = sockets;
      if (!first.closed) await Promise.race([once(first.setTimeout(serverIdleMs), 'timeout'), once(first, 'close')]);
      await gateway.raw('/');
      assert.equal(new Set(sockets).size, 2);
    });
  }
});

describe('a BFF keeps its idle connection for longer', { concurrency: true }, () => {
  for (const engine of engines) {
    test(engine, async (t) => {
      const firstEvent = Promise.withResolvers();
      const server = createServer({ keepAliveTimeout: 0 }, ({ socket }, response) => {
        socket.setTimeout(serverIdleMs).once('close', () => firstEvent.resolve('closed'));
        response.end();
      });
      server.on('timeout', () => firstEvent.resolve('still open'));
      t.after(() => server.close().closeAllConnections());
      await once(server.listen(0, '127.0.0.1'), 'listening');
      const web = { instances: [`http://127.0.0.1:${server.address().port}`], healthCheck: 'none' };
      const gateway = await startRunningGateway({ upstreams: { web } }, engine);
      t.after(() => gateway.stop());

      assert.equal((await gateway.fetch('/web/x')).status, 200);
      assert.equal(await firstEvent.promise, 'still open');
    });
  }
});
