import assert from 'node:assert/strict';
import { after, before, test } from 'node:test';
import { lastingPort } from '@grapevine/test/fixtures/lasting-port.ts';
import { sendRaw, statuses } from '@grapevine/test/gateway/support/raw-connection.ts';
import { type RunningGateway, startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

let gateway: RunningGateway;
let authorized: string;
before(async () => {
  gateway = await startRunningGateway({ maxBodyBytes: 1_024 });
  authorized = `Host: a\r\nAuthorization: Bearer ${await gateway.token()}\r\n`;
});
after(() => gateway.stop());

/** More than the buffers of a connection hold. */
const length = 20_000_000;
const body = 'x'.repeat(length);

for (const [client, version, lines] of [
  ['a client that closes its connection', '1.1', 'Connection: close\r\n'],
  ['a client of HTTP/1.0', '1.0', ''],
] as const) {
  test(`${client} gets the error for a body that it is still sending`, async () => {
    const head = `POST /web/x HTTP/${version}\r\n${authorized}${lines}Content-Length: ${length}\r\n\r\n`;
    for (const readLate of [false, true]) {
      const { text, end } = await sendRaw(gateway.port, head + body, { readLate });
      assert.deepEqual(statuses(text), [413]);
      assert.match(text, /PAYLOAD_TOO_LARGE.*\}$/);
      assert.equal(end, 'closed');
    }
  });
}

test('after such an error, clients that offer another protocol use a new connection', async () => {
  const upgrade = 'Connection: Upgrade, HTTP2-Settings\r\nUpgrade: h2c\r\nHTTP2-Settings: AAMAAABkAAQAAP__\r\n';
  const post = `POST /web/x HTTP/1.1\r\n${authorized}${upgrade}Content-Length: ${length}\r\n\r\n${body}`;
  const seen = gateway.web.received.length;
  const { text, end } = await sendRaw(gateway.port, `${post}GET /web/x HTTP/1.1\r\n${authorized}${upgrade}\r\n`);
  assert.deepEqual(statuses(text), [413]);
  assert.match(text, /connection: close\r\n/i);
  assert.equal(end, 'closed');
  assert.equal(gateway.web.received.length, seen, 'it handled a request whose response it cannot send');
});

test('clients that offer another protocol otherwise keep their connection', async () => {
  const get = `GET /web/x HTTP/1.1\r\n${authorized}Connection: Upgrade\r\nUpgrade: h2c\r\n\r\n`;
  const { text } = await sendRaw(gateway.port, get, { responses: 1 });
  assert.match(text, /connection: keep-alive\r\n/i);
});

test('the rest of an upload is read if the upstream cannot be reached', async (t) => {
  const upstreams = { web: [`http://127.0.0.1:${await lastingPort()}`] };
  const settings = { upstreams, maxBodyBytes: length, breaker: { volume: 1 } };
  const alone = await startRunningGateway(settings);
  t.after(() => alone.stop());
  const token = await alone.token();
  const post = `POST /web/x HTTP/1.1\r\nHost: a\r\nAuthorization: Bearer ${token}\r\nContent-Length: ${length}\r\n\r\n${body}`;
  // After the first failure, the breaker refuses them.
  const { text } = await sendRaw(alone.port, post.repeat(3), { readLate: true, responses: 3 });
  assert.deepEqual(statuses(text), [503, 503, 503]);
});
