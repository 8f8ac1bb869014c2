import assert from 'node:assert/strict';
import { test } from 'node:test';
import { lastingPort } from '../fixtures/lasting-port.ts';
import { startRecordingUpstream } from './support/recording-upstream.ts';
import { startRunningGateway } from './support/running-gateway.ts';

/** Starts three instances that respond with their number, and two gateways that list them in different orders. */
async function start(t, sticky) {
  const servers = [];
  for (const number of [0, 1, 2]) {
    const server = await startRecordingUpstream(await lastingPort());
    t.after(() => server.stop());
    server.respondWith((_request, response) => response.setHeader('set-cookie', 'own=1').end(String(number)));
    servers.push(server);
  }
  const urls = servers.map(({ url }) => url);
  const gateways = [];
  for (const instances of [urls, urls.toReversed()]) {
    const gateway = await startRunningGateway({ upstreams: { web: { instances, sticky } } });
    t.after(() => gateway.stop());
    gateways.push(gateway);
  }
  return { servers, gateways };
}

async function visit(gateway, cookie) {
  const response = await gateway.fetch('/web/x', { headers: cookie === undefined ? {} : { cookie: `a=b; ${cookie}` } });
  const [own, instance] = response.headers.getSetCookie();
  assert.equal(own, 'own=1');
  return { number: Number(await response.text()), setCookie: instance, cookie: instance?.split(';')[0] };
}

test('a cookie keeps a client with its instance at every gateway, until that instance fails', async (t) => {
  const { servers, gateways } = await start(t, 'cookie');
  const first = await visit(gateways[0], 'grapevine-instance-web=unknown');
  assert.match(first.setCookie, /^grapevine-instance-web=[0-9a-f]{16}; Path=\/; HttpOnly; SameSite=Lax$/);
  for (let count = 0; count < 12; count++) {
    const { number, setCookie } = await visit(gateways[count % 2], first.cookie);
    assert.deepEqual([number, setCookie], [first.number, undefined]);
  }

  servers[first.number].respondWith((_request, response) => response.writeHead(503).end());
  const refused = await gateways[0].fetch('/web/x', { headers: { cookie: first.cookie } });
  assert.equal(refused.status, 503, 'one error moves no client');

  await servers[first.number].stop();
  const moved = await visit(gateways[0], first.cookie);
  assert.notEqual(moved.number, first.number);
  for (let count = 0; count < 6; count++) {
    assert.equal((await visit(gateways[count % 2], moved.cookie)).number, moved.number);
  }

  // The retries go to the stopped instances, and the client gets the error of the running one.
  await servers.find((_server, number) => number !== first.number && number !== moved.number).stop();
  servers[moved.number].respondWith((_request, response) => response.writeHead(503, { 'content-length': 0 }).end());
  for (let count = 0; count < 2; count++) {
    const [cookie] = (await gateways[0].fetch('/web/x')).headers.getSetCookie();
    assert.equal(cookie?.split(';')[0], moved.cookie, 'the cookie names the instance that has responded');
  }
});

test('principals get the same instance at every gateway, and only those of a failed instance move', async (t) => {
  const { servers, gateways } = await start(t, 'principal');
  async function numbersAt(gateway) {
    const numbers = [];
    for (let user = 0; user < 48; user++) {
      const authorization = `Bearer ${await gateway.token({ subject: `user-${user}`, algorithm: 'HS256' })}`;
      numbers.push(Number(await (await gateway.fetch('/web/x', { headers: { authorization } })).text()));
    }
    return numbers;
  }
  const before = await numbersAt(gateways[0]);
  assert.deepEqual(await numbersAt(gateways[1]), before);
  assert.ok(new Set(before).size > 1);

  const [failed] = before;
  await servers[failed].stop();
  const after = await numbersAt(gateways[0]);
  assert.deepEqual(await numbersAt(gateways[1]), after);
  assert.deepEqual(
    after.map((number, user) => number === before[user]),
    before.map((number) => number !== failed),
  );
});
