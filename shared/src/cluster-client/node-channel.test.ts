import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { systemClock } from '../clock.ts';
import { HttpClient } from '../http-client/http-client.ts';
import { NodeChannel } from './node-channel.ts';

test('only requests that have waited in a combiner are sent before the next turn of the event loop', async (t) => {
  const server = createServer((request, response) => request.resume().on('end', () => response.end('{}')));
  await once(server.listen(0, '127.0.0.1'), 'listening');
  const channel = new NodeChannel(`http://127.0.0.1:${server.address().port}`, systemClock);
  t.after(() => channel.close().then(() => server.close()));
  const early = t.mock.method(HttpClient.prototype, 'dispatchNow').mock;
  const publish = (headers) =>
    channel.publishes('').request({ method: 'POST', path: '/v1/messages', body: '{}', timeoutMs: 60_000, headers });
  // It could be written to a connection that the node has closed meanwhile.
  await publish({ traceparent: `00-${'1'.repeat(32)}-${'2'.repeat(16)}-01` });
  assert.equal(early.callCount(), 0);
  const response = publish({});
  await turn();
  assert.equal(early.callCount(), 1);
  assert.equal((await response).status, 200);
});
