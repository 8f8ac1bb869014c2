import assert from 'node:assert/strict';
import { once } from 'node:events';
import { createServer } from 'node:http';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { connectionError } from './connection-error.ts';

test('says in plain words that a port does not use TLS', async (t) => {
  const server = createServer().listen(0, '127.0.0.1');
  t.after(() => server.close());
  await once(server, 'listening');
  const [error] = await once(connect(server.address().port, '127.0.0.1'), 'error');
  assert.equal(connectionError(error).message, 'this port does not use TLS');
});

test('an error of HTTP/2 keeps its message, which quotes no data', () => {
  const error = Object.assign(new Error('The pending stream has been canceled'), { code: 'ERR_HTTP2_STREAM_CANCEL' });
  assert.equal(connectionError(error).message, error.message);
});
