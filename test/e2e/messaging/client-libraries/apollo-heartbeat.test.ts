/** The link's heartbeat on a real client of graphql-ws, in simulated time. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { closeWhenSilent } from '@grapevine/client/apollo/close-when-silent.ts';
import { createClient } from 'graphql-ws';

test('it keeps an idle connection, replaces a silent one, and ends with the client', async (t) => {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const [started, stopped] = [t.mock.method(globalThis, 'setInterval'), t.mock.method(globalThis, 'clearInterval')];
  const running = () => {
    const ended = stopped.mock.calls.map((call) => call.arguments[0]);
    return started.mock.calls.filter(({ result }) => !ended.includes(result)).length;
  };
  const sockets = [];
  class Socket {
    static CONNECTING = 0;
    static OPEN = 1;
    static CLOSING = 2;
    static CLOSED = 3;
    readyState = 1;
    isSilent = false;
    constructor() {
      sockets.push(this);
      queueMicrotask(() => this.onopen());
    }
    send(text) {
      const type = { connection_init: 'connection_ack', ping: 'pong' }[JSON.parse(text).type];
      if (type && !this.isSilent) this.onmessage({ data: JSON.stringify({ type }) });
    }
    close(code, reason) {
      this.readyState = 3;
      queueMicrotask(() => this.onclose?.({ code, reason }));
    }
  }
  const wait = async (seconds) => {
    for (let i = 0; i < seconds; i++) await nextTurn().then(() => t.mock.timers.tick(1_000));
    await nextTurn();
  };
  const client = createClient({ url: 'ws://gateway.invalid', webSocketImpl: Socket, retryWait: async () => {} });
  closeWhenSilent(client);
  assert.equal(running(), 0);
  client.subscribe({ query: 'subscription { a }' }, { next() {}, error: assert.fail, complete() {} });
  await wait(120);
  assert.equal(sockets.length, 1);
  sockets[0].isSilent = true;
  await wait(10);
  assert.deepEqual([sockets.length, running()], [2, 1]);
  await client.dispose();
  await nextTurn();
  assert.equal(running(), 0);
});
