import assert from 'node:assert/strict';
import { test } from 'node:test';
import { unlessIneligible } from './plans/unless-ineligible.ts';
import { SingleNode } from './queues.fixture.ts';

const send = (node, event) => node.request({ ticket: node.nextTicket(), group: 'jobs', ...event });
const claims = (node) => node.disk.records(new Map()).filter(({ record }) => record.kind === 'claim').length;

test('an owner that becomes ineligible sends its workers away and decides nothing, until it is eligible again', () => {
  const node = new SingleNode();
  node.publish({});
  const [job] = node.lease();
  send(node, { type: 'lease', count: 1, timeoutMs: 10_000 });
  const waiting = node.lastTicket;

  node.step({ type: 'eligibility', mayDecide: false });
  node.publish({});
  const responses = [
    node.response(waiting),
    send(node, { type: 'lease', count: 1, timeoutMs: 0 }),
    send(node, { type: 'expire', positions: [job] }),
    send(node, { type: 'publish-if', key: 'name', author: 'bob', idempotencyKey: '1', newest: null }),
  ];
  assert.deepEqual(
    responses.map((response) => response?.why),
    Array(4).fill('no-owner'),
  );

  node.step({ type: 'eligibility', mayDecide: true });
  assert.equal(node.settle(job), 'settled');
  assert.deepEqual(
    node.lease(10).map(({ attempt }) => attempt),
    [1],
  );
});

test('an ineligible voter claims no slot', () => {
  const node = new SingleNode();
  const before = claims(node);
  node.step({ type: 'eligibility', mayDecide: false });
  node.lease(1, 'another');
  node.wait(10_000);
  assert.equal(claims(node), before);
  node.step({ type: 'eligibility', mayDecide: true });
  node.lease(1, 'another');
  assert.equal(claims(node), before + 1);
});

test('a condition that is judged while the owner is ineligible does not find its key absent', () => {
  const keys = { newest: () => undefined };
  assert.deepEqual(
    [true, false].map((mayDecide) => unlessIneligible(keys, () => mayDecide).newest('names', 'ada')),
    [undefined, 'damaged'],
  );
});
