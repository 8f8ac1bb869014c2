import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { duplexPair } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Tunnel } from './tunnel.ts';

test('a closed tunnel forwards nothing from its client, even while it waits for the end of a frame', async () => {
  const [client, clientSide] = duplexPair();
  const [upstream, upstreamSide] = duplexPair();
  const tunnel = new Tunnel(clientSide, upstreamSide);
  const forwarded: string[] = [];
  upstream.on('data', (chunk) => forwarded.push(String(chunk)));
  client.write('before');
  upstream.write(Uint8Array.of(0x81, 100));
  await once(client, 'data');
  tunnel.close();
  client.write('after');
  await turn();
  assert.deepEqual(forwarded, ['before']);
});

/** Returns both ends of a TCP connection: that of a peer, and that of the tunnel. */
async function connection(t, allowHalfOpen) {
  const server = createServer({ allowHalfOpen }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const peer = connect(server.address().port, '127.0.0.1');
  const [side] = await once(server, 'connection');
  server.close();
  t.after(() => [peer, side].map((socket) => socket.destroy()));
  return { peer, side };
}

/** Starts a tunnel whose `sender` has ended its connection, while the tunnel still has bytes for the other side. */
async function endedWhileBehind(t, sender) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const [client, upstream] = [await connection(t, true), await connection(t, false)];
  const tunnel = new Tunnel(client.side, upstream.side);
  const [from, to] = sender === 'client' ? [client, upstream] : [upstream, client];
  let sent = 0;
  for (; to.side.writableLength === 0; sent += 10_000) {
    from.peer.write(Buffer.alloc(10_000));
    while (from.side.bytesRead <= sent) await turn();
  }
  from.peer.end();
  await once(from.side, 'end');
  return { tunnel, from, to, sent };
}

for (const sender of ['upstream', 'client']) {
  test(`the last bytes of the ${sender} reach a peer that is behind, and still sends`, async (t) => {
    const { from, to, sent } = await endedWhileBehind(t, sender);
    from.peer.destroy();
    for (let i = 0; i < 5; i++) await turn(to.peer.write(Buffer.alloc(100_000)));
    t.mock.timers.tick(29_000);
    assert.equal((await buffer(to.peer)).length, sent);
    if (!to.side.closed) await once(to.side, 'close');
    const destroys = [from, to].map(({ side }) => t.mock.method(side, 'destroy'));
    t.mock.timers.tick(60_000);
    assert.ok(
      destroys.every(({ mock }) => mock.callCount() === 0),
      'a timer is still running',
    );
  });

  test(`a peer that does not read the last bytes of the ${sender} is disconnected after 30 s`, async (t) => {
    const { to } = await endedWhileBehind(t, sender);
    t.mock.timers.tick(30_000);
    assert.ok(to.side.destroyed);
  });
}

test('a closed tunnel waits only 2 s for a client that is behind', async (t) => {
  const { tunnel, to } = await endedWhileBehind(t, 'upstream');
  tunnel.close();
  await turn();
  assert.ok(!to.side.destroyed);
  t.mock.timers.tick(2_000);
  assert.ok(to.side.destroyed);
});
