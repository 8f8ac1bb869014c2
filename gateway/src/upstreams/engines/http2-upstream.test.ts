import assert from 'node:assert/strict';
import { subscribe, unsubscribe } from 'node:diagnostics_channel';
import { once } from 'node:events';
import { createServer } from 'node:http2';
import { test } from 'node:test';
import { Http2Upstream } from './http2-upstream.ts';

const ignore = () => {};

/** Returns a function that sends a request, and the streams of all requests so far. */
async function start(t) {
  const held = Promise.withResolvers();
  const server = createServer(({ url }, response) => (url === '/held' ? held.resolve(response) : response.end()));
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');
  const upstream = new Http2Upstream(`http://127.0.0.1:${server.address().port}`, { connectMs: 60_000 });
  const streams = [];
  const onStream = ({ stream }) => streams.push(stream);
  subscribe('http2.client.stream.created', onStream);
  t.after(() => {
    unsubscribe('http2.client.stream.created', onStream);
    upstream.destroy();
    server.close();
  });
  const send = (path = '/') =>
    new Promise((ended, failed) => {
      upstream.send({ method: 'GET', path, headers: [] }, { started: ignore, received: ignore, ended, failed });
    });
  return { send, streams, upstream, held: held.promise };
}

test('a connection is replaced before it has used up the ids of its streams', async (t) => {
  const { send, streams } = await start(t);
  const first = send();
  const { session } = streams[0];
  await first;
  session.setNextStreamID(2 ** 31 - 3);
  await Promise.all([send(), send(), send()]);
  await send();
  assert.ok(session.closed);
});

test('an idle connection is closed, even if an earlier request on it was quiet for long', async (t) => {
  const { send, streams } = await start(t);
  const quiet = send();
  const [stream] = streams;
  const { session } = stream;
  // The timers of sessions cannot be mocked.
  session.emit('timeout');
  assert.ok(!session.closed);
  await Promise.all([quiet, once(stream, 'close')]);
  session.emit('timeout');
  assert.ok(session.closed);
});

test('a connection is replaced after many cancelled requests, and closes after its last open one', async (t) => {
  const { send, streams, upstream, held } = await start(t);
  const lasting = send('/held');
  const { session } = streams[0];
  const response = await held;
  for (let count = 0; count < 500; count++) {
    const request = upstream.send({ method: 'GET', path: '/', headers: [] }, {});
    assert.ok(streams.at(-1).session === session);
    const closed = new Promise((resolve) => streams.at(-1).once('close', resolve));
    request.cancel();
    await closed;
  }
  const next = send();
  assert.ok(streams.at(-1).session !== session);
  response.end();
  await Promise.all([next, lasting, once(session, 'close')]);
});

test('a connection that is given up before it is open fails its request, and not the process', async (t) => {
  const { send, streams, upstream } = await start(t);
  const early = send();
  const { session } = streams[0];
  const closed = new Promise((resolve) => session.once('close', resolve));
  upstream.destroy();
  await assert.rejects(early, /The gateway closed the connection/);
  await closed;
  await send();
});
