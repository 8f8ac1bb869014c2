/** Signals and presence that follow a mouse. */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { jwt, startGateway } from '../transport/gateway.fixture.ts';

/** Calls `move` 60 times a second, with the numbers from 1 on. */
async function moveMouse(t, seconds, move) {
  for (let x = 1; x <= seconds * 60; x++) {
    move(x);
    await turn();
    t.mock.timers.tick(1_000 / 60);
  }
}

async function startSignalling(t) {
  const { gateway, clientWith, pass } = startGateway(t);
  const client = clientWith({ token: jwt('ada') });
  client.signals('board');
  await pass(1);
  return { gateway, client, pass };
}

test('too many signals are thinned out evenly, the last one arrives, and the client stays online', async (t) => {
  const { gateway, client, pass } = await startSignalling(t);
  const errors = new Set();
  await moveMouse(t, 20, (x) => client.signal('board', x).catch(({ code }) => errors.add(code)));
  await pass(2);
  const arrived = gateway.signals.map(({ body }) => body);
  const longestGap = Math.max(...arrived.toSorted((a, b) => a - b).map((x, i, all) => x - (all[i - 1] ?? 0)));
  assert.deepEqual([arrived.at(-1), [...errors], client.reported], [1_200, ['RATE_LIMITED'], []]);
  assert.equal(new Set(arrived).size, arrived.length);
  assert.ok(longestGap <= 30, `${longestGap} moves in a row were left out`);
  assert.ok(gateway.requests < 40, `${gateway.requests} requests`);
});

test('a sender that waits for each signal loses none, and a busy topic displaces no signal of another', async (t) => {
  const { gateway, client } = await startSignalling(t);
  const sending = (async () => {
    for (let i = 0; i < 70; i++) await client.signal('room', `typed ${i}`);
  })();
  await moveMouse(t, 15, (x) => client.signal('board', x).catch(() => undefined));
  await sending;
  assert.equal(gateway.signals.filter(({ body }) => typeof body === 'string').length, 70);
});

test('signals within a raised limit are not delayed', async (t) => {
  const { gateway, client } = await startSignalling(t);
  gateway.signalLimit = 1_000;
  await Promise.all(Array.from({ length: 500 }, (_, i) => client.signal('board', i)));
  assert.equal(gateway.signals.length, 500);
});

test('a state that changes all the time is sent eight times a second on one WebSocket, and its last value too', async (t) => {
  const { gateway, clientWith, pass } = startGateway(t);
  const opening = clientWith({ token: jwt('ada') }).presence('board');
  await pass(1);
  gateway.subscribers.pop().send('next', { data: { event: { joined: [], updated: [], left: [], count: 0 } } });
  const presence = await opening;
  const states = [];
  gateway.subscribers.push = ({ variables, send }) => {
    states.push(variables.state);
    send('next', { data: { event: { id: 'ada' } } });
  };
  await moveMouse(t, 20, (x) => presence.update(x));
  await pass(1);
  assert.deepEqual([states.at(-1), gateway.sockets.length], [1_200, 1]);
  assert.ok(states.length > 120 && states.length <= 162, `${states.length} changes`);
});
