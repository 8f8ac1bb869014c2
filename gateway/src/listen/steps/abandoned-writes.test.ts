import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { until } from '@grapevine/test/fixtures/until.ts';
import { sendRaw, statuses } from '@grapevine/test/gateway/support/raw-connection.ts';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

async function startGateway(t) {
  const gateway = await startRunningGateway();
  t.after(() => gateway.stop());
  const token = await gateway.token();
  const write = (version = '1.1') =>
    `POST /mobile/v1/outbox HTTP/${version}\r\nHost: a\r\nAuthorization: Bearer ${token}\r\nContent-Length: 2\r\n\r\n{}`;
  return { gateway, write };
}

/** Lets the monotonic clock jump, as it does for a process that was frozen. */
function thaw(t) {
  const now = performance.now.bind(performance);
  t.mock.method(performance, 'now', () => now() + 60_000);
}

test('after a freeze, a write is dropped if its client has gone', async (t) => {
  const { gateway, write } = await startGateway(t);
  thaw(t);
  const client = connect(gateway.port, '127.0.0.1');
  client.write(write(), () => client.destroy());
  await until('the request has ended', () => gateway.logs.some(({ method }) => method === 'POST'));
  assert.equal(gateway.mobile.started(), 0);
});

test('after a freeze, a client that has closed only its side gets interim responses, and then its response', async (t) => {
  const { gateway, write } = await startGateway(t);
  thaw(t);
  const received = statuses((await sendRaw(gateway.port, write(), { halfClose: true })).text);
  assert.deepEqual([...new Set(received)], [100, 200]);
  assert.deepEqual(statuses((await sendRaw(gateway.port, write('1.0'), { halfClose: true })).text), [200]);
});

test('after a freeze, a client that still waits gets only its response', async (t) => {
  const { gateway, write } = await startGateway(t);
  thaw(t);
  assert.deepEqual(statuses((await sendRaw(gateway.port, write(), { responses: 1 })).text), [200]);
  assert.equal(gateway.mobile.received[0].body, '{}');
});
