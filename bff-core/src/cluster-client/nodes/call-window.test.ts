import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { NodeBusy } from '@grapevine/shared/node-calls/node-failure.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { CallWindow } from './call-window.ts';

const [places, sparePlaces] = [64, 16];

/** `send` returns what has become of a request so far. `atNode` has the requests that the node has got. */
function start({ isBusy = false } = {}) {
  const clock = new ManualClock();
  const atNode = [];
  const request = (sent, onWaiting) =>
    new Promise((resolve, reject) => atNode.push({ ...sent, onWaiting, resolve, reject }));
  const window = new CallWindow({ url: 'node', request }, { recordLoad() {}, wasUnderLoad: () => isBusy }, clock);
  const send = (principal, { operation = 'publish', ...options } = {}) => {
    const state = { error: undefined };
    window.request({ principal, timeoutMs: 10_000, ...options }, { principal, operation }).catch((error) => {
      state.error = error;
    });
    return state;
  };
  const sendMany = (count, principal) => Array.from({ length: count }, () => send(principal));
  /** Takes all places, and the spare ones, for callers that have one each. */
  const fill = () => Array.from({ length: places + sparePlaces }, (_, i) => send(`user ${i}`));
  return { clock, atNode, send, sendMany, fill };
}

test('a place is passed on once: when its request waits, succeeds or fails', async () => {
  const { atNode, sendMany } = start();
  sendMany(2 * places, 'eve');
  assert.equal(atNode.length, places);
  for (let i = 0; i < 2; i++) atNode[0].onWaiting();
  atNode[0].resolve();
  atNode[1].resolve();
  atNode[2].reject(new Error('broken'));
  await nextTurn();
  assert.equal(atNode.length, places + 3);
});

test('a few calls of another principal need no place that a greedy one holds', () => {
  const { atNode, sendMany } = start();
  sendMany(2 * places, 'eve');
  sendMany(5, 'ada');
  assert.deepEqual(principalsOf(atNode.slice(places)), Array(4).fill('ada'));
});

test('a modest caller passes the backlog of a greedy one, which alone is refused', async () => {
  const { clock, atNode, send, sendMany } = start();
  const greedy = sendMany(10 * places, 'eve');
  const modest = sendMany(4, 'ada');
  for (let i = 0; i < 24; i++) {
    if (i % 4 === 0) modest.push(send('ada'));
    greedy.push(...sendMany(10, 'eve'));
    for (const { resolve } of atNode.filter(({ principal }) => principal === 'eve').slice(2 * i, 2 * i + 2)) resolve();
    await nextTurn();
    clock.advance(50);
  }
  await nextTurn();
  assert.equal(atNode.filter(({ principal }) => principal === 'ada').length, modest.length);
  assert.ok(greedy[5 * places].error instanceof NodeBusy);
});

test('the settlements of workers wait for most of their time', async () => {
  const { clock, atNode, send } = start();
  const settlements = Array.from({ length: 3 * places }, () => send('worker', { operation: 'settle' }));
  for (let i = 0; i < 2 * places; i++) {
    clock.advance(50);
    atNode[i].resolve();
    await nextTurn();
  }
  assert.deepEqual([atNode.length, settlements.filter(({ error }) => error)], [3 * places, []]);
});

test('a spare slot goes to a modest caller that waits, and not to a later one', async () => {
  const { atNode, send, sendMany, fill } = start();
  sendMany(4, 'eve');
  fill();
  send('eve');
  send('ada');
  const waiting = ['user 76', 'user 77', 'user 78', 'user 79', 'ada'];
  for (const i of waiting.keys()) {
    atNode[4 + i].resolve();
    await nextTurn();
    send(`later user ${i}`);
  }
  await nextTurn();
  assert.deepEqual(principalsOf(atNode.slice(places + sparePlaces)), waiting);
});

test('a caller whose backlog waits gets no more than a few spare slots', async () => {
  const { atNode, sendMany, fill } = start();
  fill();
  sendMany(10, 'eve');
  for (const { resolve } of atNode.slice(0, 10)) resolve();
  await nextTurn();
  assert.deepEqual(principalsOf(atNode.slice(places + sparePlaces)), Array(4).fill('eve'));
});

test('settlements get every other slot, however many other principals wait', async () => {
  const { atNode, send, fill } = start();
  fill();
  for (let i = 0; i < 100; i++) send(`guest ${i}`, { operation: 'publishIf' });
  for (let i = 0; i < 3; i++) send('worker', { operation: 'settle' });
  for (const { resolve } of atNode.slice(0, 6)) resolve();
  await nextTurn();
  const expected = ['worker', 'guest 0', 'worker', 'guest 1', 'worker', 'guest 2'];
  assert.deepEqual(principalsOf(atNode.slice(places + sparePlaces)), expected);
});

test('a pause of the node refuses no request that has time left, and the wait shortens its timeout', async () => {
  const { clock, atNode, send, fill } = start();
  fill();
  const [hurried, patient] = [send('bob', { timeoutMs: 4_000 }), send('ada')];
  clock.advance(2_000);
  for (const { resolve } of atNode) resolve();
  await nextTurn();
  assert.ok(hurried.error instanceof NodeBusy);
  const { principal, timeoutMs } = atNode.at(-1);
  assert.deepEqual([patient.error, principal, timeoutMs], [undefined, 'ada', 8_000]);
});

for (const [isBusy, expected] of [
  [true, 8],
  [false, places],
]) {
  test(`a slow node that is ${isBusy ? 'busy' : 'idle'} gets ${expected} places, and all when it is quick`, async () => {
    const { clock, atNode, sendMany } = start({ isBusy });
    const serveRound = async (ms) => {
      sendMany(places, 'eve');
      const sent = atNode.length;
      clock.advance(ms);
      for (; atNode.length > 0; await nextTurn()) for (const { resolve } of atNode.splice(0)) resolve();
      return sent;
    };
    assert.deepEqual([await serveRound(1_500), await serveRound(10), await serveRound(10)], [places, expected, places]);
  });
}

test('a request whose caller has left is never sent, and takes no place', async () => {
  const { atNode, send, sendMany } = start();
  sendMany(places, 'eve');
  const leaving = new AbortController();
  const left = send('eve', { signal: leaving.signal, path: 'left' });
  leaving.abort();
  atNode[0].resolve();
  await nextTurn();
  send('eve', { path: 'next' });
  assert.deepEqual([left.error.name, atNode.slice(places).map(({ path }) => path)], ['AbortError', ['next']]);
});

test('a response says for how long its request has only waited', async () => {
  const clock = new ManualClock();
  const request = async (_request, onWaiting) => {
    for (const ms of [100, 1_000, 1_000]) {
      clock.advance(ms);
      onWaiting();
    }
    return { status: 201 };
  };
  const window = new CallWindow({ url: 'node', request }, { recordLoad() {}, wasUnderLoad: () => false }, clock);
  assert.deepEqual(await window.request({}, { principal: 'ada', operation: 'publish' }), {
    status: 201,
    waitedMs: 2_000,
  });
});

function principalsOf(requests) {
  return requests.map(({ principal }) => principal);
}
