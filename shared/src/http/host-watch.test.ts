import assert from 'node:assert/strict';
import { once } from 'node:events';
import { type AddressInfo, createServer } from 'node:net';
import { test } from 'node:test';
import { setTimeout as delay } from 'node:timers/promises';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startVanishingHost } from '@grapevine/test/fixtures/vanishing-host.ts';
import { HostWatch } from './host-watch.ts';

/** Calls `suspect` until `holds` is true, as silent requests do. */
async function suspectUntil(watch: HostWatch, holds: () => boolean): Promise<void> {
  const signal = AbortSignal.timeout(30_000);
  while (!holds()) {
    watch.suspect();
    await delay(20, undefined, { signal });
  }
}

test('a host that does not react counts as vanished until it reacts again', async () => {
  const server = createServer((socket) => socket.on('error', () => {}).resume());
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const host = await startVanishingHost((server.address() as AddressInfo).port);
  let back = 0;
  const watch = new HostWatch(host.url, { onBack: () => void back++ });
  try {
    let told = 0;
    watch.whenVanished(() => void told++);
    watch.whenVanished(() => assert.fail('it has left'))();
    assert.equal(watch.shouldAvoid, false);
    await host.vanish();
    await suspectUntil(watch, () => watch.vanished);
    assert.deepEqual([watch.away, watch.shouldAvoid, told, back], [true, true, 1, 0]);
    host.comeBack();
    // No request calls `suspect` any more; the watch itself continues to test.
    await suspectUntil(watch, () => !watch.away);
    assert.deepEqual([watch.vanished, told, back], [false, 1, 1]);
  } finally {
    watch.stop();
    await host.stop();
    server.close();
  }
});

test('a host that refuses connections has not vanished: open requests may still get a response', async () => {
  const port = await lastingPort();
  let back = 0;
  const watch = new HostWatch(`http://127.0.0.1:${port}`, { onBack: () => void back++ });
  watch.refused();
  await suspectUntil(watch, () => watch.away);
  assert.equal(watch.vanished, false);
  const server = createServer().listen(port, '127.0.0.1');
  await suspectUntil(watch, () => !watch.away);
  assert.equal(back, 1);
  watch.stop();
  server.close();
});

test('a reason for doubt during a test or shortly after it is not forgotten', async () => {
  const server = createServer((socket) => socket.destroy()).listen(0, '127.0.0.1');
  await once(server, 'listening');
  const watch = new HostWatch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  watch.suspect();
  await until('the server has accepted the test', () => !watch.shouldAvoid);
  server.close();
  await once(server, 'close');
  watch.suspect();
  await until('the watch notices that the server has stopped', () => watch.away);
  watch.stop();
});

test('quiet requests cause no further test until the server has taken the last one', async (t) => {
  const held = [];
  const server = createServer({ allowHalfOpen: true }, (socket) => held.push(socket.resume()));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const watch = new HostWatch(`http://127.0.0.1:${(server.address() as AddressInfo).port}`);
  t.after(() => {
    watch.stop();
    server.close();
    for (const socket of held) socket.destroy();
  });
  const suspect = t.mock.method(watch, 'suspect');
  watch.quiet();
  await until(() => held[0]?.readableEnded && !watch.shouldAvoid);
  watch.quiet();
  assert.equal(suspect.mock.callCount(), 1);
  held[0].end();
  await until(() => {
    watch.quiet();
    return held.length === 2;
  });
});
