import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect, createServer, type Socket } from 'node:net';
import { test } from 'node:test';
import { frameTypes } from '@grapevine/test/gateway/support/http2-frames.ts';
import { sendShutdownNotice } from './shutdown-notice.ts';

test('the notice is sent only while no other bytes wait for the client', async (context) => {
  const server = createServer().listen(0, '127.0.0.1');
  context.after(() => server.close());
  await once(server, 'listening');
  const client = connect(server.address().port, '127.0.0.1');
  const [socket]: Socket[] = await once(server, 'connection');
  assert.equal(sendShutdownNotice(socket), true);
  const backlog = Buffer.alloc(32 * 1024 * 1024);
  socket.end(backlog);
  assert.equal(sendShutdownNotice(socket), false);
  const received = Buffer.concat(await client.toArray());
  assert.equal(received[3], frameTypes.goaway);
  assert.ok(received.subarray(17).equals(backlog));
});
