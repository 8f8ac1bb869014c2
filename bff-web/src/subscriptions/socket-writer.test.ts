import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SocketWriter } from './socket-writer.ts';

/** Returns a writer with a timeout of 1 s, whose socket is full after its first message. */
function start(t) {
  t.mock.timers.enable({ apis: ['setTimeout'] });
  const sent = [];
  let hasRoom = false;
  const socket = {
    send: (...parts) => sent.push(parts.join('')) > 0 && hasRoom,
    close: (code) => sent.push(`close ${code}`),
    terminate: () => sent.push('terminate'),
  };
  const writer = new SocketWriter(socket, 1_000);
  const drain = () => {
    hasRoom = true;
    writer.onDrain();
  };
  const result = (id) => writer.sendResult(id, id, '', '');
  return { writer, sent, drain, result, first: result('first') };
}

test('each drain passes on only what fills the socket, and a dropped operation waits no longer', async (t) => {
  const { writer, sent, drain, result, first } = start(t);
  const [a, b, c] = [result('a'), result('b'), result('c')];
  writer.respond('b', 'complete b');
  writer.drop('b');
  assert.equal(await b, true);
  writer.onDrain();
  assert.deepEqual(sent, ['first', 'a']);
  drain();
  assert.deepEqual(
    [sent, await Promise.all([first, a, c])],
    [
      ['first', 'a', 'c'],
      [true, true, true],
    ],
  );
});

test('progress gives a client its time again, and without it the client is late and then disconnected', async (t) => {
  const { writer, sent, first } = start(t);
  for (let i = 0; i < 5; i++) {
    t.mock.timers.tick(999);
    writer.onProgress();
  }
  assert.equal(await Promise.race([first, 'waits']), 'waits');
  t.mock.timers.tick(1_000);
  assert.deepEqual([await first, sent], [false, ['first']]);
  t.mock.timers.tick(1_000);
  assert.deepEqual(sent, ['first', 'terminate']);
});

test('a client that is late keeps its results, but gets no others until it has read them', async (t) => {
  const { writer, sent, drain, result } = start(t);
  const kept = result('kept');
  t.mock.timers.tick(1_000);
  writer.onProgress();
  assert.deepEqual([await kept, await result('refused')], [false, false]);
  drain();
  assert.deepEqual([result('next'), sent], [undefined, ['first', 'kept', 'next']]);
});

test('responses that wait are limited, and dropped ones do not count', (t) => {
  const { writer, sent } = start(t);
  const respond = (id) => writer.respond(id, 'x'.repeat(600_000));
  respond('dropped');
  writer.drop('dropped');
  respond('a');
  respond('b');
  assert.deepEqual(sent, ['first']);
  respond('c');
  assert.deepEqual(sent, ['first', 'close 1013']);
});
