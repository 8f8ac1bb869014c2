import assert from 'node:assert/strict';
import { connect } from 'node:net';
import { test } from 'node:test';
import { timeBreakersBy } from '@grapevine/test/fixtures/library-timers.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { startRunningGateway } from '@grapevine/test/gateway/support/running-gateway.ts';

const scopes = { read: 'messages:read', write: 'messages:write' };
const routes = [
  { name: 'poll', path: '/poll', upstream: 'web', scopes, longPoll: true },
  { name: 'other', path: '/**', upstream: 'web', scopes },
];

/** A gateway whose upstream never responds at `/poll`, and fails at `/fail` and in health checks. */
async function gatewayWithPolls(t, options = {}) {
  const gateway = await startRunningGateway({ routes, bffs: ['web'], ...options });
  t.after(() => gateway.stop());
  const polls = { open: 0 };
  gateway.web.respondWith((request, response) => {
    if (request.url !== '/poll')
      return void response.writeHead(['/fail', '/readyz'].includes(request.url) ? 500 : 200).end();
    polls.open++;
    response.once('close', () => polls.open--);
  });
  const headers = { authorization: `Bearer ${await gateway.token({ expiresIn: 60 })}` };
  const ask = (path) => fetch(`${gateway.url}${path}`, { headers });
  const poll = async () => {
    const response = ask('/poll');
    await until('the poll waits', () => polls.open === 1);
    return { response };
  };
  return { gateway, polls, ask, poll };
}

for (const cache of [false, true]) {
  const where = cache ? 'with a cache' : 'without a cache';
  const options = { routes: routes.map((route) => ({ ...route, cache })) };

  test(`a long poll ${where} ends when its token expires, also at the upstream`, async (t) => {
    const { gateway, polls, poll } = await gatewayWithPolls(t, options);
    const { response } = await poll();
    gateway.clock.advance(3_600_000);
    const { status, headers } = await response;
    assert.deepEqual([status, headers.has('www-authenticate')], [401, true]);
    await until('the upstream knows', () => polls.open === 0);
  });

  test(`a long poll ${where} does not delay the stop of the gateway, and is told to retry`, async (t) => {
    const { gateway, poll } = await gatewayWithPolls(t, { ...options, drainMs: 30_000 });
    const { response } = await poll();
    const stopped = gateway.stop();
    assert.equal((await (await response).json()).code, 'UNAVAILABLE');
    await stopped;
    assert.deepEqual(
      gateway.logs.filter(({ level }) => level === 'warn'),
      [],
    );
  });
}

test('a client that resets its connection during a long poll is not logged as a bad request', async (t) => {
  const { gateway, polls } = await gatewayWithPolls(t);
  const socket = connect(Number(new URL(gateway.url).port), '127.0.0.1');
  socket.write(`GET /poll HTTP/1.1\r\nhost: localhost\r\nauthorization: Bearer ${await gateway.token()}\r\n\r\n`);
  await until('the poll waits', () => polls.open === 1);
  socket.resetAndDestroy();
  const { code } = await until('the log has it', () => gateway.logs.find(({ status }) => status === 499));
  assert.equal(code, undefined);
});

test('a half-open breaker does not wait for the result of a long poll', async (t) => {
  const { gateway, ask, poll } = await gatewayWithPolls(t, { breaker: { volume: 2, resetMs: 2_000 } });
  timeBreakersBy(gateway.clock, t);
  await until('the breaker is open', async () => (await ask('/fail')).status === 503);
  gateway.clock.advance(2_000);
  const { response } = await poll();
  // The end of the test cuts it off.
  response.catch(() => {});
  assert.equal((await ask('/other')).status, 200);
});
