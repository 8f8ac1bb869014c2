/**
 * The contract of bff-web's `ClientSocket`, as clients behind a real gateway see it: on a link, and through a tunnel.
 */

import assert from 'node:assert/strict';
import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { linkHeader, linkPath, windowSize } from '@grapevine/shared/contracts/edge/link.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { WebSocket, WebSocketServer } from 'ws';
import { DirectSocket } from '../../bff-web/src/subscriptions/direct-socket.ts';
import { GatewayLink } from '../../bff-web/src/subscriptions/gateway-link.ts';
import { SocketWriter } from '../../bff-web/src/subscriptions/socket-writer.ts';
import { initWith, openWaiting } from '../fixtures/graphql-socket.ts';
import { until } from '../fixtures/until.ts';
import { sendRaw, statuses } from './support/raw-connection.ts';
import { startRunningGateway } from './support/running-gateway.ts';
import { slowPoints } from './support/slow-points.ts';

const maxMessageBytes = 1_000_000;

/** Starts a gateway in front of a BFF that only hands its sockets to the test. */
async function start(t, { offersLinks = true, takesLinks = true, rateLimit = {} } = {}, points = undefined) {
  const healthCheck = { intervalMs: 100, timeoutMs: 60_000 };
  const gateway = await startRunningGateway({ healthCheck, rateLimit }, 'dispatch', undefined, points);
  t.after(() => gateway.stop());
  const bff = { served: [], links: [], refuses: false, offersInTunnels: false, onServed: () => {} };
  const serve = (socket, headers) => {
    const { subject } = gateway.identities.verify(headers[identityHeader]);
    const writer = new SocketWriter(socket, 600_000);
    t.after(() => writer.onClose());
    const served = { socket, writer, subject, messages: [], drains: 0, progress: 0, closes: 0 };
    socket.listen({
      onMessage: (text) => served.messages.push(text),
      onDrain: () => {
        served.drains++;
        writer.onDrain();
      },
      onProgress: () => served.progress++,
      onClose: () => served.closes++,
    });
    bff.served.push(served);
    bff.onServed(served);
  };
  gateway.web.respondWith((_request, response) => {
    response.writeHead(200, offersLinks ? { [linkHeader]: maxMessageBytes } : {}).end();
  });
  gateway.web.upgradeWith((request, connection) => {
    const isLink = request.url === linkPath;
    if (isLink ? !takesLinks : bff.refuses) return void connection.end('HTTP/1.1 403 Forbidden\r\n\r\n');
    const server = new WebSocketServer({ noServer: true, maxPayload: isLink ? 0 : maxMessageBytes });
    if (bff.offersInTunnels) server.on('headers', (lines) => lines.push(`${linkHeader}: ${maxMessageBytes}`));
    server.handleUpgrade(request, connection, Buffer.alloc(0), (webSocket) => {
      webSocket.on('error', () => {});
      if (!isLink) return serve(new DirectSocket(webSocket, connection), request.headers);
      const link = new GatewayLink(webSocket, ({ headers }, accept) => {
        if (bff.refuses) throw new Error('refused');
        serve(accept(headers['sec-websocket-protocol']), headers);
      });
      bff.links.push({ link, connection, webSocket });
    });
  });
  // A check begins only after the previous one has ended.
  const checks = gateway.web.checks();
  await until(() => gateway.web.checks() >= checks + 2);

  /** Returns a client, with the BFF's end as `served`. */
  async function open(tokenOptions = {}, clientOptions = {}) {
    const protocols = ['chat', `bearer.${await gateway.token(tokenOptions)}`];
    const client = new WebSocket(`${gateway.url}/web/graphql`, protocols, clientOptions);
    t.after(() => client.terminate());
    const received = [];
    client.on('message', (data, isBinary) => received.push(isBinary ? data : String(data)));
    const closed = new Promise((resolve) => client.on('close', (code, reason) => resolve([code, String(reason)])));
    const [[{ headers }]] = await Promise.all([once(client, 'upgrade'), once(client, 'open')]);
    return Object.assign(client, { received, closed, headers, served: bff.served.at(-1) });
  }
  return { gateway, bff, open };
}

/** Sends large messages until the socket stays full although a round trip of `other` has passed. Returns how many. */
async function fill({ served }, other) {
  for (let sent = 1; sent < 2_000; sent++) {
    const { drains } = served;
    if (served.socket.send(`${sent} `, 'x'.repeat(100_000), '')) continue;
    for (let trip = 0; trip < 3; trip++) await roundTrip(other);
    if (served.drains === drains) return sent;
  }
  assert.fail('200 MB were taken for a client that reads nothing');
}

async function roundTrip(client) {
  const { messages, socket } = client.served;
  const count = messages.length;
  socket.send('', 'are you there?', '');
  await once(client, 'message');
  client.send('yes');
  await until(() => messages.length > count);
}

/** Returns a request for a WebSocket. `headers` replace or add to those of a valid one. */
function handshake(token, headers) {
  const all = {
    Host: 'a',
    Connection: 'Upgrade',
    Upgrade: 'websocket',
    'Sec-WebSocket-Version': 13,
    'Sec-WebSocket-Key': 'dGhlIHNhbXBsZSBub25jZQ==',
    'Sec-WebSocket-Protocol': `chat, bearer.${token}`,
    ...headers,
  };
  const lines = Object.entries(all).map(([name, value]) => `${name}: ${value}\r\n`);
  return `GET /web/graphql HTTP/1.1\r\n${lines.join('')}\r\n`;
}

for (const [way, offersLinks] of [
  ['on a link', true],
  ['through a tunnel', false],
]) {
  describe(`a client's WebSocket ${way}`, () => {
    test('with a token in connectionParams has that caller, and the BFF gets all messages but no token', async (t) => {
      const { gateway, bff } = await start(t, { offersLinks });
      const client = await openWaiting(t, gateway.url);
      assert.equal(client.protocol, 'graphql-transport-ws');
      client.ping('early');
      assert.equal(String((await once(client, 'pong'))[0]), 'early');
      assert.equal(bff.served.length, 0);
      const text = initWith({ token: await gateway.token({ subject: 'ada', expiresIn: 60 }) });
      const long = 'x'.repeat(100_000);
      client.send(text.slice(0, 9), { fin: false });
      client.send(text.slice(9));
      client.send(long);
      await until(() => bff.served[0]?.messages.length === 2);
      const [{ subject, messages, socket }] = bff.served;
      assert.deepEqual([subject, ...messages], ['ada', '{"type":"connection_init"}', long]);
      assert.equal(bff.links.length, offersLinks ? 1 : 0);
      socket.send('', 'welcome', '');
      assert.equal(String((await once(client, 'message'))[0]), 'welcome');
      gateway.clock.advance(3_600_000);
      assert.equal((await client.closed)[0], 1001);
      const lines = () => gateway.logs.filter(({ path }) => path === '/web/graphql');
      await until(() => lines().length > 0);
      assert.deepEqual(
        lines().map(({ status, principal }) => [status, principal]),
        [[101, 'ada']],
      );
    });

    test('with a token in connectionParams may retry if the BFF refuses it', async (t) => {
      const { gateway, bff } = await start(t, { offersLinks });
      bff.refuses = true;
      const client = await openWaiting(t, gateway.url);
      client.send(initWith({ token: await gateway.token() }));
      assert.match((await client.closed).join(' '), /^1013 UPSTREAM_FAILED: .* 403/);
    });

    test("has its caller's identity and subprotocol, the gateway's headers, and a line in the log", async (t) => {
      const { gateway, bff, open } = await start(t, { offersLinks });
      const [ada, bob] = [await open({ subject: 'ada' }), await open({ subject: 'bob' })];
      assert.deepEqual([ada.served.subject, bob.served.subject], ['ada', 'bob']);
      assert.deepEqual([ada.protocol, ada.served.socket.protocol], ['chat', 'chat']);
      assert.deepEqual([bff.links.length, gateway.web.upgrades.length], offersLinks ? [1, 1] : [0, 2]);
      ada.close();
      const line = await until(() => gateway.logs.find(({ principal }) => principal === 'ada'));
      assert.deepEqual([line.status, line.requestId], [101, ada.headers['x-request-id']]);
      await until(() => ada.served.closes === 1);
      await roundTrip(bob);
    });

    test('gets its messages as text and in order, whatever order others get the same ones in', async (t) => {
      const { open } = await start(t, { offersLinks });
      const clients = [await open(), await open(), await open()];
      const orders = ['aabc', 'cbaa', 'baca'];
      for (let step = 0; step < 4; step++) {
        for (const [i, { served }] of clients.entries())
          served.socket.send(`${i}"`, `${orders[i][step]}\u{1F347}`, '}');
      }
      await until(() => clients.every(({ received }) => received.length === 4));
      for (const [i, { received }] of clients.entries()) {
        assert.deepEqual(
          received,
          [...orders[i]].map((letter) => `${i}"${letter}\u{1F347}}`),
        );
      }
    });

    test('that reads nothing is full after a bounded amount, holds up no other, and later gets everything', async (t) => {
      const { open } = await start(t, { offersLinks });
      const [slow, other] = [await open(), await open()];
      slow.pause();
      const sent = await fill(slow, other);
      const { drains } = slow.served;
      slow.resume();
      await until(() => slow.received.length === sent && slow.served.drains > drains);
      assert.ok(slow.received.every((text, i) => text.startsWith(`${i + 1} x`)));
    });

    test('can send more than a window, and is closed for a message over the limit', async (t) => {
      const { open } = await start(t, { offersLinks });
      const [client, other] = [await open(), await open()];
      const texts = Array.from({ length: 12 }, (_, i) => `${i}`.padEnd(i % 2 === 0 ? maxMessageBytes : 0, '"'));
      for (const text of texts) client.send(text);
      await until(() => client.served.messages.length === texts.length);
      assert.ok(client.served.messages.every((text, i) => text === texts[i]));
      client.send('x'.repeat(maxMessageBytes + 1));
      assert.equal((await client.closed)[0], 1009);
      await until(() => client.served.closes === 1);
      await roundTrip(other);
    });

    test('gets the last messages before the close frame, and none if it is terminated', async (t) => {
      const { open } = await start(t, { offersLinks });
      const [closed, dropped] = [await open(), await open()];
      closed.served.socket.send('', 'last', '');
      closed.served.socket.close(4400, 'Invalid');
      dropped.served.socket.terminate();
      assert.deepEqual([await closed.closed, closed.received], [[4400, 'Invalid'], ['last']]);
      assert.equal((await dropped.closed)[0], 1006);
      await until(() => closed.served.closes === 1 && dropped.served.closes === 1);
    });

    test('that is full shows progress by responding to a ping, but not by pongs of its own', async (t) => {
      const { open } = await start(t, { offersLinks });
      const [slow, other] = [await open({}, { autoPong: false }), await open()];
      slow.served.socket.send('', 'x'.repeat(100_000), '');
      const [ping] = await once(slow, 'ping');
      slow.pause();
      await fill(slow, other);
      // The buffers of the system may still take a little.
      slow.served.socket.send('', 'x'.repeat(6_000_000), '');
      const progressBy = async (...pongs) => {
        await roundTrip(other);
        const [{ progress }, count] = [slow.served, slow.served.messages.length];
        for (const pong of pongs) slow.pong(pong);
        slow.send('after the pongs');
        await until(() => slow.served.messages.length > count);
        return slow.served.progress - progress;
      };
      assert.deepEqual([await progressBy('', '9999'), await progressBy(ping), await progressBy(ping)], [0, 1, 0]);
    });

    test('gets pongs, and ends with its token', async (t) => {
      const { gateway, open } = await start(t, { offersLinks });
      const [brief, other] = [await open({ expiresIn: 60 }), await open()];
      brief.ping('here');
      assert.equal(String(await once(brief, 'pong')), 'here');
      gateway.clock.advance(600_000);
      assert.equal((await brief.closed)[0], 1001);
      await until(() => brief.served.closes === 1);
      await roundTrip(other);
    });

    test("gets the BFF's response if it is refused, and 400 for an invalid handshake", async (t) => {
      const { gateway, bff, open } = await start(t, { offersLinks });
      const lines = ['Connection: Upgrade', 'Upgrade: websocket', 'Sec-WebSocket-Version: 13', 'Sec-WebSocket-Key: 1'];
      const head = [...lines, 'Sec-WebSocket-Protocol: chat', `Authorization: Bearer ${await gateway.token()}`];
      const response = await sendRaw(
        gateway.port,
        `GET /web/graphql HTTP/1.1\r\nHost: a\r\n${head.join('\r\n')}\r\n\r\n`,
      );
      assert.deepEqual(statuses(response.text), [400]);
      await until(() => gateway.logs.some(({ status }) => status === 400) && bff.served.every(({ closes }) => closes));
      bff.refuses = true;
      await assert.rejects(open(), /Unexpected server response: 403/);
    });

    test("gets the gateway's headers and the supported versions with the 400 for another version", async (t) => {
      const { gateway } = await start(t, { offersLinks });
      const { text } = await sendRaw(gateway.port, handshake(await gateway.token(), { 'Sec-WebSocket-Version': 12 }));
      assert.deepEqual(statuses(text), [400]);
      assert.match(text, /^sec-websocket-version: 13, 8\r$/im);
      assert.match(text, /^x-request-id: /im);
    });

    test('may offer a token that is no valid name of a subprotocol', async (t) => {
      const { gateway } = await start(t, { offersLinks });
      const { text } = await sendRaw(gateway.port, handshake(`${await gateway.token()}==`), { responses: 1 });
      assert.deepEqual(statuses(text), [101]);
    });

    test('gets a pong for a ping that it sent while it was behind', async (t) => {
      const { open } = await start(t, { offersLinks });
      const [slow, other] = [await open(), await open()];
      const pongs = [];
      slow.on('pong', (data) => pongs.push(String(data)));
      slow.pause();
      await fill(slow, other);
      slow.ping('here');
      slow.send('after the ping');
      await until(() => slow.served.messages.length === 1);
      slow.resume();
      await until('the pong arrives', () => pongs.includes('here'));
    });

    test('gets what was sent as soon as it was opened', async (t) => {
      const { bff, open } = await start(t, { offersLinks });
      const first = await open();
      // The link then already has a command with the same text when it accepts the next socket.
      bff.links[0]?.webSocket.prependOnceListener('message', () => first.served.socket.send('', 'welcome', ''));
      bff.onServed = ({ socket }) => socket.send('', 'welcome', '');
      const second = await open();
      second.served.socket.send('', 'next', '');
      await until(() => second.received.includes('next'));
      assert.deepEqual(second.received, ['welcome', 'next']);
    });

    test('is closed with 1001 when the gateway stops', async (t) => {
      const { gateway, open } = await start(t, { offersLinks });
      const client = await open();
      await gateway.stop();
      assert.equal((await client.closed)[0], 1001);
      await until(() => client.served.closes === 1);
    });
  });
}

test('what many clients get crosses their link once', async (t) => {
  const { bff, open } = await start(t);
  const clients = [];
  for (let i = 0; i < 20; i++) clients.push(await open());
  const [{ connection }] = bff.links;
  const before = connection.bytesWritten;
  for (const [i, { served }] of clients.entries()) served.socket.send(`${i} `, 'x'.repeat(10_000), '');
  await until(() => clients.every(({ received }) => received.length === 1));
  assert.ok(connection.bytesWritten - before < 11_000, `${connection.bytesWritten - before} bytes`);
});

test('what is sent to a full socket stays in the BFF until the client reads', async (t) => {
  const { bff, open } = await start(t);
  const [slow, other] = [await open(), await open()];
  const [{ connection }] = bff.links;
  slow.pause();
  const filled = await fill(slow, other);
  const [before, { drains }] = [connection.bytesWritten, slow.served];
  // Each subscription of a socket sends one result before it waits.
  for (let i = 1; i <= 100; i++)
    slow.served.writer.sendResult(`${i}`, `${filled + i} `, `${'x'.repeat(100_000)}${i}`, '');
  await roundTrip(other);
  assert.ok(connection.bytesWritten - before < 10 * windowSize, `${connection.bytesWritten - before} bytes`);
  slow.resume();
  await until(() => slow.received.length === filled + 100 && slow.served.drains > drains);
  assert.ok(slow.received.every((text, i) => text.startsWith(`${i + 1} x`)));
});

test('a close frame does not wait for messages beyond the window, and none is skipped before it', async (t) => {
  const { open } = await start(t);
  const client = await open();
  for (let i = 0; i < 10; i++) client.served.writer.sendResult(`${i}`, `${i}`, 'x'.repeat(windowSize / 2), '');
  client.served.writer.respond('other', 'short');
  client.served.socket.close(4400, 'Invalid');
  assert.deepEqual(
    [await client.closed, client.received.map((text) => text[0])],
    [
      [4400, 'Invalid'],
      ['0', '1'],
    ],
  );
});

test('long prefixes do not make one message of a link grow with the number of receivers', async (t) => {
  const { bff, open } = await start(t);
  const clients = [];
  for (let i = 0; i < 20; i++) clients.push(await open());
  const sent = t.mock.method(bff.links[0].webSocket, 'send');
  for (const { served } of clients) for (let i = 0; i < 40; i++) served.socket.send(`${i}`.padEnd(6_000), 'short', '');
  await until(() => clients.every(({ received }) => received.length === 40));
  const longest = Math.max(...sent.mock.calls.map((call) => call.arguments[0].length));
  assert.ok(longest < 1_100_000, `${longest} characters`);
  assert.ok(clients.every(({ received }) => received.every((text, i) => text === `${`${i}`.padEnd(6_000)}short`)));
});

test('the gateway keeps one copy of a large message, although each receiver has another prefix', async (t) => {
  const { open } = await start(t);
  const [other, clients] = [await open(), []];
  for (let i = 0; i < 20; i++) clients.push(await open());
  const shared = `\u{1F347}${'x'.repeat(6_000_000)}`;
  for (const client of clients) client.pause();
  const before = process.memoryUsage().arrayBuffers;
  for (const [i, { served }] of clients.entries()) served.socket.send(`${i} `, shared, '}');
  await roundTrip(other);
  const grown = process.memoryUsage().arrayBuffers - before;
  assert.ok(grown < 10 * shared.length, `${grown} bytes`);
  clients[7].resume();
  await until(() => clients[7].received.length === 1);
  assert.ok(clients[7].received[0] === `7 ${shared}}`);
});

test('a handshake with a body is an ordinary request, because the body would be read as frames too', async (t) => {
  const { gateway, bff } = await start(t);
  const connection = connect(gateway.port, '127.0.0.1');
  t.after(() => connection.destroy());
  connection.on('error', () => {});
  const token = await gateway.token();
  connection.write(handshake(token, { Authorization: `Bearer ${token}`, 'Content-Length': 100_000 }));
  connection.write('x'.repeat(100_000));
  const [head] = await once(connection, 'data');
  assert.match(String(head), /^HTTP\/1.1 200 /);
  assert.deepEqual([bff.served.length, bff.links.length], [0, 0]);
});

test('clients lose their connections with the link, and the next one gets a new link', async (t) => {
  const { bff, open } = await start(t);
  const client = await open();
  bff.links[0].connection.destroy();
  assert.equal((await client.closed)[0], 1006);
  await roundTrip(await open());
  assert.deepEqual([bff.links.length, client.served.closes], [2, 1]);
});

test('a link that has become silent gets no more clients after one has given up', async (t) => {
  const { gateway, bff, open } = await start(t);
  await open();
  const [{ connection }] = bff.links;
  connection.pause();
  const impatient = new WebSocket(`${gateway.url}/web/graphql`, ['chat', `bearer.${await gateway.token()}`]);
  await until(() => connection.readableLength > 0);
  impatient.on('error', () => {});
  impatient._req.socket.resetAndDestroy();
  await until(() => gateway.logs.some(({ status }) => status === 499));
  await roundTrip(await open());
  assert.equal(bff.links.length, 2);
});

test('before a health check has passed, the first tunnel shows that the BFF takes links', async (t) => {
  const { gateway, bff, open } = await start(t, { offersLinks: false });
  gateway.web.respondWith(() => {});
  const checks = gateway.web.checks();
  await until('a check waits', () => gateway.web.checks() > checks);
  bff.offersInTunnels = true;
  const [first] = [await open(), await open(), await open()];
  assert.deepEqual([first.headers[linkHeader], bff.links.length, gateway.web.upgrades.length], [undefined, 1, 2]);
});

test('a BFF that was replaced by an earlier release since its last check gets a tunnel', async (t) => {
  const { bff, open } = await start(t, { takesLinks: false });
  await roundTrip(await open());
  assert.equal(bff.links.length, 0);
});

test('a client that sends faster than the BFF reads fills no more than its window', async (t) => {
  const { bff, open } = await start(t);
  const [flooding, other] = [await open(), await open()];
  const [{ connection }] = bff.links;
  connection.pause();
  for (let i = 0; i < 300; i++) flooding.send('x'.repeat(100_000));
  await until(() => connection.readableLength > 0);
  // Each of these passes the gateway, which meanwhile reads all it may of the other client.
  for (let i = 0; i < 50; i++) {
    other.served.socket.send('', 'tick', '');
    await once(other, 'message');
    await turn();
  }
  other.send('behind the flood');
  other.ping();
  await once(other, 'pong');
  let ahead = 0;
  other.served.messages.push = () => (ahead = flooding.served.messages.length);
  connection.resume();
  await until(() => flooding.served.messages.length === 300);
  assert.ok(ahead >= 1 && ahead <= 4, `${ahead} messages were ahead`);
});

test('a client that is behind gets the last messages of the BFF, although the gateway would not wait', async (t) => {
  const { gateway, open } = await start(t);
  const [slow, expiring, other] = [await open(), await open({ subject: 'brief', expiresIn: 60 }), await open()];
  for (const client of [slow, expiring]) client.pause();
  slow.served.socket.send('', 'x'.repeat(6_000_000), '');
  slow.served.socket.close(4400, 'Invalid');
  await roundTrip(other);
  gateway.clock.advance(600_000);
  await until(() => gateway.logs.some(({ principal }) => principal === 'brief'));
  slow.resume();
  assert.deepEqual([await slow.closed, slow.received.length], [[4400, 'Invalid'], 1]);
});

test('the pongs of a client that reads fast are no flood', async (t) => {
  const { open } = await start(t);
  const client = await open();
  for (let i = 0; i < 210; i++) {
    client.served.socket.send('', 'x'.repeat(65_536), '');
    await Promise.race([once(client, 'ping'), client.closed]);
  }
  assert.equal(client.readyState, WebSocket.OPEN);
});

test('a flood of pings closes only its own socket', async (t) => {
  const { open } = await start(t);
  const [flooding, other] = [await open(), await open()];
  for (let i = 0; i < 1_000; i++) flooding.ping();
  assert.equal((await flooding.closed)[0], 1013);
  await roundTrip(other);
});

test('the messages of an end user count for their rate, and those above it never reach the BFF', async (t) => {
  const { open } = await start(t, { rateLimit: { principal: { perSecond: 20, burst: 20 } } }, slowPoints);
  const user = await open({ subject: 'eve', scope: 'messages:read:rooms/*' });
  const service = await open({ subject: 'shop', scope: 'messages:read messages:write' });
  const texts = ['a', 'b', 'c', 'd'].flatMap((letter) => [letter.repeat(10 * 4_096), letter]);
  for (const client of [user, service]) for (const text of texts) client.send(text);
  assert.equal((await user.closed)[0], 1013);
  await until(() => service.served.messages.length === texts.length && user.served.closes === 1);
  assert.deepEqual(user.served.messages, texts.slice(0, 4));
});
