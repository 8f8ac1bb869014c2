import assert from 'node:assert/strict';
import dns from 'node:dns';
import { once } from 'node:events';
import { createServer } from 'node:net';
import { test } from 'node:test';
import { promisify } from 'node:util';
import { systemResolve } from '@grapevine/cluster-node/network/transport/host-lookup.ts';
import { guardedLookup } from '@grapevine/shared/http/forbidden-target.ts';
import { HostWatch } from '@grapevine/shared/http/host-watch.ts';
import { connector } from '@grapevine/shared/http-client/connector.ts';
import { until } from '../fixtures/until.ts';

const host = 'localhost';
const ways = {
  gossip: () => systemResolve(host, 4),
  'a connection to an upstream': () => promisify(guardedLookup)(host, {}),
  async 'a connection to a peer'(port) {
    (await promisify(connector({ timeoutMs: 10_000 }))({ hostname: host, protocol: 'http:', port })).destroy();
  },
  async 'the test of a host'(port) {
    const watch = new HostWatch(`http://${host}:${port}`);
    watch.suspect();
    await until('the test has ended', () => watch.away || !watch.shouldAvoid);
    watch.stop();
    assert.equal(watch.away, false);
  },
};

for (const [name, reach] of Object.entries(ways)) {
  test(`${name} needs no name server for a known host`, async ({ mock }) => {
    await using server = createServer((socket) => socket.resume()).listen(0, '127.0.0.1');
    await once(server, 'listening');
    let failure = null;
    const found = { address: '127.0.0.1', family: 4 };
    const resolver = mock.method(dns, 'lookup', (_host, _options, done) => setImmediate(done, failure, [found]));
    await reach(server.address().port);
    failure = Object.assign(new Error('the name server does not respond'), { code: 'EAI_AGAIN' });
    await reach(server.address().port);
    assert.equal(resolver.mock.callCount(), 2);
  });
}
