import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SingleNode } from './queues.fixture.ts';

const group = 'jobs';
const ask = (node, request) => node.request({ group, ticket: node.nextTicket(), ...request });

/** Sends a request whose writes the disk does not complete until the returned function is called. */
function begin(node, request) {
  const effects = node.queues.step({ group, ticket: node.nextTicket(), ...request }, node.now);
  return () => node.carryOut(effects);
}

function nodeWithJob() {
  const node = new SingleNode();
  const position = { origin: 'a', seq: node.disk.size('a') };
  node.publish({});
  return { node, position };
}

test('an owner ends a change that an earlier owner has announced too late, and no other change', () => {
  const markOf = (epoch, counter, hasEnded) => ({ kind: 'change', group, token: { epoch, counter }, hasEnded });
  for (const [arrivals, isEnded] of [
    [[markOf(1, 1, false)], true],
    [[markOf(1, 1, true)], false],
    [[markOf(1, 2, true), markOf(1, 1, false)], false],
    [[markOf(2, 1, false)], false],
  ]) {
    const node = new SingleNode();
    node.restart();
    const before = node.disk.vector();
    for (const record of arrivals) node.receive('b', [{ kind: 'record', record }]);
    const written = node.disk.records(before).flatMap(({ origin, record }) => (origin === 'a' ? [record] : []));
    assert.deepEqual(written, isEnded ? [markOf(1, 1, true)] : [], JSON.stringify(arrivals));
  }
});

for (const [type, granted] of [
  ['cancel-job', 'job-cancelled'],
  ['lease-job', 'leased'],
]) {
  test(`${type} is refused during a replay, which would make its record void`, () => {
    const node = new SingleNode();
    node.publish({});
    node.settle(node.lease()[0]);
    const position = { origin: 'a', seq: node.disk.size('a') };
    node.publish({});
    const complete = begin(node, { type: 'replay', fromMs: 0 });
    assert.equal(ask(node, { type, position })?.why, 'no-owner');
    complete();
    assert.equal(ask(node, { type, position }).type, granted);
  });

  test(`${type} is refused by an owner without its right`, () => {
    const { node, position } = nodeWithJob();
    node.now = { ...node.now, monotonicMs: node.now.monotonicMs + 5_000 };
    assert.equal(ask(node, { type, position }).why, 'no-quorum');
  });
}

test('a call that was abandoned gets no job, even if it arrives after the abandonment', () => {
  const { node, position } = nodeWithJob();
  ask(node, { type: 'abandon', calls: ['gone'] });
  assert.equal(ask(node, { type: 'lease', count: 1, timeoutMs: 0, calls: ['gone'] }).why, 'abandoned');
  assert.equal(ask(node, { type: 'lease-job', position, call: 'gone' }).why, 'abandoned');
  assert.equal(ask(node, { type: 'lease-job', position, call: 'other' }).type, 'leased');
});

test('requests are refused until a change of the topics is confirmed', () => {
  const node = new SingleNode();
  const other = { group: 'billing' };
  node.define({}, other);
  const complete = begin(node, { type: 'define', rules: { topics: ['news'] }, ...other });
  assert.equal(ask(node, { type: 'lease', count: 1, timeoutMs: 0, ...other }).why, 'no-owner');
  complete();
  node.publish({ topic: 'news' });
  assert.equal(node.lease(1, 'billing').length, 1);
});

test('the waiting workers of a removed group ask again, and then learn of the removal', () => {
  const node = new SingleNode();
  node.define({});
  const lease = { type: 'lease', count: 1, timeoutMs: 10_000 };
  assert.equal(ask(node, lease), undefined);
  const waiting = node.lastTicket;
  ask(node, { type: 'remove' });
  assert.deepEqual([node.response(waiting)?.why, ask(node, lease).why], ['no-owner', 'no-group']);
});

test('a write that ends after its queue has left memory does not disturb the next queue of the group', () => {
  const { node } = nodeWithJob();
  const [receipt] = node.lease();
  const complete = begin(node, { type: 'settle', settlements: [{ receipt, outcome: { kind: 'done' } }] });
  const rules = { ...node.queues.state(group).rules, topics: [group, 'news'] };
  node.receive('b', [{ kind: 'record', record: { kind: 'define', group, token: { epoch: 1, counter: 99 }, rules } }]);
  complete();
  assert.equal(ask(node, { type: 'lease', count: 1, timeoutMs: 200_000 }), undefined);
  const waiting = node.lastTicket;
  // An idle queue leaves memory after a minute.
  node.wait(100_000);
  node.publish({ topic: 'news' });
  assert.equal(node.response(waiting)?.deliveries.length, 1);
});

test('a report of progress gets a response', () => {
  const { node } = nodeWithJob();
  const [receipt] = node.lease();
  assert.equal(ask(node, { type: 'progress', reports: [{ receipt, progress: '50' }] })?.type, 'noted');
});
