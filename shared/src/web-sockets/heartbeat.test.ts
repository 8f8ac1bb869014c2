import assert from 'node:assert/strict';
import { EventEmitter } from 'node:events';
import { test } from 'node:test';
import { Heartbeat } from './heartbeat.ts';

test('a client that misses two pings is disconnected, and one that responds is not', (context) => {
  context.mock.timers.enable({ apis: ['setInterval'] });
  const heartbeat = new Heartbeat();
  const [present, vanished] = [true, false].map((responds) => {
    const ping = context.mock.fn(() => responds && socket.emit('pong'));
    const socket = Object.assign(new EventEmitter(), { ping, terminate: context.mock.fn() });
    heartbeat.add(socket);
    return () => [ping.mock.callCount(), socket.terminate.mock.callCount()];
  });
  context.mock.timers.tick(75_000);
  heartbeat.stop();
  assert.deepEqual(present(), [3, 0]);
  assert.deepEqual(vanished(), [2, 1]);
});

test('a heartbeat has no timer before its first socket, so a server that fails to listen leaves none', (t) => {
  const setInterval = t.mock.method(globalThis, 'setInterval');
  new Heartbeat().stop();
  assert.equal(setInterval.mock.callCount(), 0);
});
