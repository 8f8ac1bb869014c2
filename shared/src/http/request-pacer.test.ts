import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import { ManualClock } from '../ports/clock.ts';
import { RequestPacer } from './request-pacer.ts';

/** A process whose requests each take 5 ms, so that two fit into a turn. */
function busyProcess() {
  const clock = new ManualClock();
  const pacer = new RequestPacer(clock);
  const begun = [];
  const refused = [];
  let sent = 0;
  const send = (caller, count = 1, group = '') => {
    for (let i = 0; i < count; i++) {
      const sentMs = clock.monotonicMs();
      const request = { caller, number: sent++ };
      const begin = () => {
        begun.push(request);
        clock.advance(5);
      };
      const refuse = () => refused.push({ ...request, afterMs: clock.monotonicMs() - sentMs });
      if (pacer.mayBegin()) begin();
      else pacer.defer({ group, caller, begin, refuse });
    }
  };
  const settle = async () => {
    while (begun.length + refused.length < sent) await nextTurn();
  };
  return { clock, pacer, begun, refused, send, settle };
}

test('a short burst begins over several turns, in order, and nothing is refused', async () => {
  const { pacer, begun, refused, send, settle } = busyProcess();
  send('ada', 90);
  assert.equal(begun.length, 2);
  await settle();
  assert.deepEqual(
    begun.map(({ number }) => number),
    [...Array(90).keys()],
  );
  assert.deepEqual([refused, pacer.isOverloaded], [[], false]);
});

test('in a lasting overload, only the greedy caller is refused, soon, and the process stays busy', async () => {
  const { clock, pacer, begun, refused, send, settle } = busyProcess();
  for (let turn = 0; turn < 300; turn++) {
    send('greedy', 10);
    if (turn % 2 === 0) send('modest');
    await nextTurn();
  }
  assert.ok(begun.length >= 2 * 298);
  assert.deepEqual(new Set(refused.map(({ caller }) => caller)), new Set(['greedy']));
  assert.ok(refused.every(({ afterMs }) => afterMs <= 520));
  assert.ok(refused.at(-1).afterMs <= 120);
  await settle();
  assert.equal(pacer.isOverloaded, true);
  clock.advance(10_000);
  assert.equal(pacer.isOverloaded, false);
});

test('a crowd of callers in one group leaves another group its turns', async () => {
  const { refused, send, settle } = busyProcess();
  for (let i = 0; i < 1_000; i++) send(`user-${i}`, 1, 'sockets');
  send('service', 40, 'publishes');
  await settle();
  assert.ok(refused.length > 0 && refused.every(({ caller }) => caller !== 'service'));
});

test('one pause refuses nothing, but requests that have waited through a freeze do not begin', async () => {
  for (const [pauseMs, expected] of [
    [1_000, 0],
    [3_000, 18],
  ]) {
    const { clock, refused, send, settle } = busyProcess();
    send('ada', 20);
    clock.advance(pauseMs);
    await settle();
    assert.equal(refused.length, expected);
  }
});

test('requests yield to new connections, but not for ever', async () => {
  const { clock, pacer, begun, send, settle } = busyProcess();
  await nextTurn();
  const accept = async (turns) => {
    for (let turn = 0; turn < turns; turn++) {
      pacer.connectionAccepted();
      if (turn === 1) send('ada', 4);
      clock.advance(1);
      await nextTurn();
    }
  };
  await accept(200);
  assert.equal(begun.length, 0);
  await accept(100);
  assert.notEqual(begun.length, 0);
  await settle();
});

test('single connections at an idle server delay no request', async () => {
  const pacer = new RequestPacer(new ManualClock());
  for (const sendsRequest of [true, false, true]) {
    pacer.connectionAccepted();
    await nextTurn();
    if (sendsRequest) assert.equal(pacer.mayBegin(), true);
    await nextTurn();
  }
});
