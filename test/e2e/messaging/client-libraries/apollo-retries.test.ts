/** The link's retries on a real client of graphql-ws that is set up as in the manual, in simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { resumeSubscriptions } from '@grapevine/client/apollo/link.ts';
import { parse } from 'graphql';
import { createClient } from 'graphql-ws';

/** The recipe for urql of release 0.6.0 passes such a class, and no next link. */
class Observable {
  constructor(start) {
    this.subscribe = (sink) => ({ unsubscribe: start(sink) });
  }
}

/** Starts three subscriptions at a gateway that closes each connection with `code`, or without one accepts it. */
function start(t, code, connectionParams = undefined) {
  t.mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'] });
  t.mock.method(performance, 'now', () => Date.now());
  const attemptsMs = [];
  class Socket {
    static CONNECTING = 0;
    static OPEN = 1;
    static CLOSING = 2;
    static CLOSED = 3;
    constructor() {
      attemptsMs.push(Date.now());
      setImmediate(() => (code === undefined ? this.onopen() : this.close(code)));
    }
    close(code) {
      this.onclose(new CloseEvent('close', { code, reason: 'why' }));
    }
  }
  const socket = createClient({
    url: 'ws://gateway.invalid',
    webSocketImpl: Socket,
    retryAttempts: 0,
    connectionParams,
  });
  const resume = resumeSubscriptions(socket, Observable);
  const ends = [];
  for (const topic of ['a', 'b', 'c']) {
    const query = parse(`subscription { messageAdded(topic: "${topic}", since: "token") { message { id } } }`);
    const sink = { error: ({ message }) => ends.push(message), complete: () => ends.push('completed') };
    t.after(resume({ query, variables: {} }).subscribe(sink).unsubscribe);
  }
  const wait = async (seconds) => {
    for (let i = 0; i < seconds; i++) {
      await nextTurn().then(nextTurn);
      t.mock.timers.tick(1_000);
    }
  };
  return { socket, attemptsMs, ends, wait };
}

test('during an hour of outage, shared attempts stay 5 to 10 s apart, until the socket is disposed', async (t) => {
  const { socket, attemptsMs, ends, wait } = start(t, 1013);
  const codes = new Set();
  socket.on('closed', ({ code }) => codes.add(code));
  await wait(3_600);
  const gaps = attemptsMs.slice(1).map((ms, i) => ms - attemptsMs[i]);
  assert.ok(gaps.length >= 360 && gaps.slice(6).every((ms) => ms >= 5_000 && ms <= 10_000), gaps.join());
  assert.deepEqual([...codes], [1013]);
  assert.deepEqual(ends, []);
  void socket.dispose().catch(() => undefined);
  await wait(12);
  assert.deepEqual(ends, Array(3).fill('completed'));
});

for (const [code, attempts] of [
  [4403, 6],
  [4400, 1],
]) {
  test(`the close code ${code} is final at attempt ${attempts}`, async (t) => {
    const { attemptsMs, ends, wait } = start(t, code);
    await wait(60);
    assert.equal(attemptsMs.length, attempts);
    assert.deepEqual(ends, Array(3).fill(`Socket closed with event ${code} why`));
  });
}

test('an error of connectionParams that lasts reaches the subscriptions unchanged', async (t) => {
  const signedOut = Object.assign(new Error('Sign in again.'), { code: 'SIGNED_OUT' });
  const { ends, wait } = start(t, undefined, () => Promise.reject(signedOut));
  await wait(60);
  assert.deepEqual(ends, Array(3).fill('Sign in again.'));
  assert.equal(signedOut.code, 'SIGNED_OUT');
});
