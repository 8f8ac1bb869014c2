import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { Api } from './api.ts';
import { LiveConnection } from './live-connection.ts';
import { retryForMs } from './retry.ts';
import { SilenceLimit } from './silence-limit.ts';

function mockTime(t) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] });
  return async (ms) => {
    for (let passed = 0; passed < ms; passed += 100, await turn()) t.mock.timers.tick(100);
  };
}

/** Starts a call whose attempts get their responses after these times; the last one applies to all further attempts. */
function callWith(delays, options, body = {}) {
  const call = { attempts: 0, result: undefined };
  const fetch = (_url, { signal }) =>
    new Promise((resolve, reject) => {
      const delay = delays[call.attempts++] ?? delays.at(-1);
      signal.addEventListener('abort', () => reject(signal.reason));
      setTimeout(() => resolve({ ok: true, status: 200, text: async () => '"done"' }), delay);
    });
  const api = new Api({ url: 'http://gateway.invalid', token: 'token', fetch });
  void api.call({ method: 'POST', path: '/x', body }, options).then(
    (result) => (call.result = result),
    ({ code }) => (call.result = code),
  );
  return call;
}

const never = 1e9;

test('a call that gets no response is repeated within 10 s', async (t) => {
  const pass = mockTime(t);
  const call = callWith([never, 0], { retryForMs });
  await pass(9_000);
  assert.deepEqual(call, { attempts: 2, result: 'done' });
});

test('a call that always takes long still succeeds', async (t) => {
  const pass = mockTime(t);
  const calls = [retryForMs, Infinity].map((ms) => callWith([20_000], { retryForMs: ms }));
  await pass(50_000);
  for (const { result } of calls) assert.equal(result, 'done');
});

test('calls that may not be repeated, long polls and large uploads are not cut short', async (t) => {
  const pass = mockTime(t);
  const calls = [
    callWith([20_000], { retryForMs: 0 }),
    callWith([20_000], { retryForMs: Infinity, isLongPoll: true }),
    callWith([20_000], { retryForMs: Infinity }, { body: 'x'.repeat(250_000) }),
  ];
  await pass(21_000);
  for (const call of calls) assert.deepEqual(call, { attempts: 1, result: 'done' });
});

/** Opens a connection whose server responds to pings after `pongMs`. */
function connectionWith(silence, pongMs) {
  class Socket {
    readyState = 1;
    close() {}
    send() {
      setTimeout(() => this.onmessage({ data: '{"type":"pong"}' }), pongMs);
    }
  }
  return new LiveConnection(Socket, 'ws://gateway.invalid', 'bearer.token', silence);
}

test('a silent WebSocket is given up within 10 s, and one that responds is not', async (t) => {
  const pass = mockTime(t);
  const silence = new SilenceLimit();
  const frozen = connectionWith(silence, never);
  const alive = connectionWith(silence, 1_000);
  await pass(9_500);
  assert.equal(frozen.isLost, true);
  await pass(60_000);
  assert.equal(alive.isLost, false);
});

test('on a network that is always slow, the third WebSocket stays', async (t) => {
  const pass = mockTime(t);
  const silence = new SilenceLimit();
  const lost = [];
  for (let count = 0; count < 3; count++) {
    const connection = connectionWith(silence, 12_000);
    await pass(40_000);
    lost.push(connection.isLost);
  }
  assert.deepEqual(lost, [true, true, false]);
});
