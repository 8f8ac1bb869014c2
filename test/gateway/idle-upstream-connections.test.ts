import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { describe, test } from 'node:test';
import { start } from './own-routes.fixture.ts';

/** gunicorn closes a connection after this time without a request, and does not announce that. */
const serverIdleMs = 2_000;

describe('no request is sent on a connection that a server may be closing', { concurrency: true }, () => {
  for (const engine of ['proxy', 'dispatch']) {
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
