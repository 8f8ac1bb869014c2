import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { lingeringClose } from './linger.ts';

/** Returns both ends of a connection. Intervals run only when the test lets time pass. */
async function connection(t) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const server = createServer({ allowHalfOpen: true }).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const peer = connect({ host: '127.0.0.1', port: server.address().port, allowHalfOpen: true });
  const [[socket]] = await Promise.all([once(server, 'connection'), once(peer, 'connect')]);
  t.after(() => {
    for (const end of [peer, socket]) end.destroy();
    server.close();
  });
  return { peer, socket };
}

for (const lastBytes of [undefined, 'goodbye']) {
  test(`the peer sees the end at once, ${lastBytes ? 'after the' : 'without'} last bytes`, async (t) => {
    const { peer, socket } = await connection(t);
    let received = '';
    peer.on('data', (chunk) => (received += chunk));
    lingeringClose(socket, lastBytes);
    assert.equal(socket.writableEnded, true);
    await until('the peer has seen the end', () => peer.readableEnded);
    assert.deepEqual([received, socket.destroyed], [lastBytes ?? '', false]);
  });
}

test('a reset by the peer is no uncaught error', async (t) => {
  const { peer, socket } = await connection(t);
  peer.resetAndDestroy();
  lingeringClose(socket, 'goodbye');
  await until('it is closed', () => socket.closed);
  assert.match(socket.errored.code, /^(ECONNRESET|EPIPE)$/);
});

test('no timer is left when the peer has closed', async (t) => {
  const { peer, socket } = await connection(t);
  lingeringClose(socket);
  peer.end();
  await until('it is closed', () => socket.closed);
  const destroy = t.mock.method(socket, 'destroy');
  t.mock.timers.tick(60_000);
  assert.equal(destroy.mock.callCount(), 0);
});
