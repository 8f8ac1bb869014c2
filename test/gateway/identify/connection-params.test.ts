/** WebSockets with credentials in `connectionParams`. client-sockets.long.test.ts follows them to the BFF. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { test } from 'node:test';
import { WebSocket } from 'ws';
import { initWith, openWaiting } from '../../fixtures/graphql-socket.ts';
import { until } from '../../fixtures/until.ts';
import { echoWebSocket } from '../support/echo-websockets.ts';
import { startRunningGateway } from '../support/running-gateway.ts';
import { slowPoints } from '../support/slow-points.ts';

async function start(t, settings = {}, points = undefined) {
  const gateway = await startRunningGateway(settings, undefined, undefined, points);
  t.after(() => gateway.stop());
  const upgrades = [];
  gateway.web.upgradeWith((request, socket) => {
    upgrades.push(request);
    echoWebSocket(request, socket);
  });
  /** Returns `ok` if the upstream echoes the message, or else close code and reason. */
  const outcomeOf = async (message, options = {}) => {
    const socket = await openWaiting(t, gateway.url);
    socket.send(message, options);
    return Promise.race([once(socket, 'message').then(() => 'ok'), socket.closed.then((end) => end.join(' '))]);
  };
  return { gateway, outcomeOf, upgrades, token: await gateway.token() };
}

test('a token counts in the spellings of the manuals, and the longest one fits', async (t) => {
  const { gateway, outcomeOf, token } = await start(t);
  const bearer = `Bearer ${token}`;
  const long = await gateway.token({ tokenId: 'a', scope: `messages:read ${'x '.repeat(4_480)}`.trim() });
  assert.ok(long.length > 12_200 && long.length <= 12_288, String(long.length));
  for (const params of [
    { authorization: bearer },
    { Authorization: bearer },
    { headers: { Authorization: bearer } },
    { token },
    { authToken: token, authorization: '', other: 1 },
    { token, authorization: bearer },
    { headers: { authorization: `Bearer ${long}` } },
  ]) {
    assert.equal(await outcomeOf(initWith(params)), 'ok', Object.keys(params).join());
  }
});

test('a refusal names its code, and nothing reaches the upstream', async (t) => {
  const { gateway, outcomeOf, upgrades, token } = await start(t);
  for (const [message, expected, options] of [
    [initWith(undefined), /^4403 UNAUTHENTICATED: Send a token in connectionParams/],
    [initWith({ token: 'wrong' }), /^4403 UNAUTHENTICATED/],
    [initWith({ token: await gateway.token({ expiresIn: -3_600 }) }), /^4403 UNAUTHENTICATED: .*expired/],
    [initWith({ token: await gateway.token({ scope: '' }) }), /^4403 FORBIDDEN/],
    [initWith({ token, authToken: 'other' }), /^4403 UNAUTHENTICATED: .*two/],
    [initWith({ token: { token } }), /^4403 UNAUTHENTICATED: connectionParams must read/],
    [initWith({ token: 'two\r\nlines' }), /^4403 UNAUTHENTICATED: connectionParams must read/],
    [initWith({ token, padding: 'x'.repeat(16_384) }), /^4400 PAYLOAD_TOO_LARGE/],
    [initWith({ token }), /^4400 BAD_REQUEST: .*frame/, { mask: false }],
    ['{"type":"subscribe"}', /^4400 BAD_REQUEST/],
    ['null', /^4400 BAD_REQUEST/],
    ['{', /^4400 BAD_REQUEST/],
  ]) {
    assert.match(await outcomeOf(message, options), expected);
  }
  assert.deepEqual(upgrades, []);
  await until(() => gateway.logs.some(({ status, code }) => status === 403 && code === 'FORBIDDEN'));
});

test("the caller's rate and quota apply, with a code after which clients retry", async (t) => {
  for (const rateLimit of [{ endUsers: { maxStreams: 1 } }, { principal: { perSecond: 1, burst: 1 } }]) {
    const { gateway, outcomeOf } = await start(t, { rateLimit }, slowPoints);
    const init = initWith({ token: await gateway.token({ scope: 'messages:read:rooms/*' }) });
    assert.equal(await outcomeOf(init), 'ok');
    assert.match(await outcomeOf(init), /^1013 (RATE_LIMITED|QUOTA_EXCEEDED)/);
  }
});

test('an address has 256 waiting sockets, each for 5 s', async (t) => {
  const { gateway, outcomeOf, token } = await start(t);
  const waiting = await Promise.all(Array.from({ length: 256 }, () => openWaiting(t, gateway.url)));
  assert.match(await outcomeOf(initWith({ token })), /^1013 RATE_LIMITED/);
  const leaving = waiting.pop();
  leaving.close(1000);
  assert.equal((await leaving.closed)[0], 1000);
  assert.equal(await outcomeOf(initWith({ token })), 'ok');
  gateway.clock.advance(5_000);
  for (const { closed } of waiting) assert.match((await closed).join(' '), /^4408 REQUEST_TIMEOUT/);
});

test('a shutdown sends waiting sockets to another gateway', async (t) => {
  const gateway = await startRunningGateway({ drainMs: 30_000 });
  const { closed } = await openWaiting(t, gateway.url);
  await gateway.stop();
  assert.match((await closed).join(' '), /^1013 UNAVAILABLE/);
});

test('other WebSockets are still refused at the handshake', async (t) => {
  const { gateway } = await start(t);
  for (const [path, protocols] of [
    ['/web/graphql', ['chat']],
    ['/web/other', ['graphql-transport-ws']],
    ['/web/graphql', ['graphql-transport-ws', 'bearer.wrong']],
  ]) {
    await assert.rejects(once(new WebSocket(gateway.url + path, protocols), 'open'), /401/);
  }
});
