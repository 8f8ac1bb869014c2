import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { DeliveryRates } from './delivery/delivery-rates.ts';
import { Effects } from './effects.ts';
import { GroupQueue } from './group-queue.ts';
import { GroupState } from './groups/group-state.ts';
import { Inheritance } from './ownership/inheritance.ts';
import { slotOf } from './ownership/slots.ts';
import { SingleNode } from './queues.fixture.ts';
import { noReplay } from './records/records.ts';

function nodeWithLeasedJob() {
  const node = new SingleNode();
  node.publish({});
  const [receipt] = node.lease();
  const extend = () => node.request({ type: 'extend', ticket: node.nextTicket(), group: 'jobs', receipts: [receipt] });
  const renew = () => {
    node.request({ type: 'remove', ticket: node.nextTicket(), group: 'jobs' });
    assert.equal(node.define({}), 'defined');
  };
  return { node, receipt, extend, renew, attempts: () => node.lease(10).map(({ attempt }) => attempt) };
}

describe('the next owner', () => {
  it('does not wait for an extended lease that was released', () => {
    const { node, receipt, extend, attempts } = nodeWithLeasedJob();
    extend();
    node.settle(receipt, { kind: 'release' });
    node.restart();
    assert.deepEqual(attempts(), [1]);
  });

  it('ends a job twelve hours after its delivery', () => {
    const { node, extend } = nodeWithLeasedJob();
    for (let minutes = 0; minutes < 12 * 60; minutes += 0.25) {
      assert.ok(extend().leaseMs[0] > 0, `after ${minutes} minutes`);
      if (minutes === 60) node.restart();
      node.sleep(15_000);
    }
    for (let i = 0; i < 4; i++) {
      extend();
      node.sleep(15_000);
    }
    assert.deepEqual(extend().leaseMs, [0]);
  });

  it('accepts the receipt of the delivery after a release', () => {
    const { node, receipt, extend } = nodeWithLeasedJob();
    extend();
    node.settle(receipt, { kind: 'release' });
    const [next] = node.lease();
    node.restart();
    assert.deepEqual([node.settle(receipt), node.settle(next)], ['late', 'settled']);
  });

  it('neither waits for the leases of a removed group nor accepts its receipts', () => {
    for (const isExtended of [false, true]) {
      const { node, receipt, extend, renew, attempts } = nodeWithLeasedJob();
      if (isExtended) extend();
      renew();
      assert.equal(node.define({ topics: ['jobs', 'more'] }), 'defined');
      node.restart();
      assert.deepEqual([node.settle(receipt), attempts()], ['late', [1]]);
    }
  });

  it('does not let a repeated settlement cancel a replay', () => {
    const { node, receipt, attempts } = nodeWithLeasedJob();
    node.settle(receipt);
    node.replay(0);
    node.restart();
    assert.deepEqual([node.settle(receipt), attempts()], ['late', [1]]);
  });
});

it('a job that was settled elsewhere frees its key when its worker reports', () => {
  const node = new SingleNode();
  node.define({ isOrdered: true });
  node.publish({ key: 'ada' }, { key: 'ada' });
  const [receipt] = node.lease(10);
  const { origin, seq } = receipt;
  node.queues
    .state('jobs')
    .apply({ kind: 'settle', group: 'jobs', replay: noReplay, settled: [{ origin, ranges: [[seq, seq + 1]] }] });
  assert.deepEqual([node.settle(receipt), node.lease(10).length], ['late', 1]);
});

const higherClaim = { kind: 'claim', claim: { slot: slotOf('jobs'), epoch: 9, origin: 'b', boot: 1 } };

it('an owner that loses its group refuses an unconfirmed extension, instead of ending the lease', () => {
  const { node, receipt } = nodeWithLeasedJob();
  const ticket = node.nextTicket();
  node.queues.step({ type: 'extend', ticket, group: 'jobs', receipts: [receipt] }, node.now);
  node.step({
    type: 'flushed',
    sizes: [],
    records: [{ origin: 'b', seq: 0, record: higherClaim }],
    topics: [],
    written: [],
  });
  node.wait(3_000);
  assert.equal(node.response(ticket).type, 'refused');
});

it('an owner without its right lets no lease fail, because the next owner may have extended it', () => {
  const state = new GroupState('jobs');
  const { disk, now } = nodeWithLeasedJob().node;
  const written = [];
  const rates = new DeliveryRates([], 0);
  const random = new SeededRandom(1);
  const ports = { state, reader: disk, results: disk, rates, random, isGone: () => false, epoch: 1 };
  const queue = new GroupQueue({
    ...ports,
    options: { leaseMs: 30_000, retryMs: 1_000 },
    effects: new Effects(),
    inherited: new Inheritance(0),
    nextToken: () => ({ epoch: 1, counter: 1 }),
    write: (records) => written.push(...records),
  });
  queue.want({ ticket: 1, count: 1, deadlineMs: 0, calls: [] });
  queue.advance(now, true, true);
  const later = { ...now, monotonicMs: now.monotonicMs + 60_000 };
  queue.advance(later, false);
  assert.deepEqual([written, queue.wakeAtMs(later, false)], [[], Number.POSITIVE_INFINITY]);
  queue.advance(later, true);
  assert.equal(written[0].kind, 'retry');
});

describe('a receipt of a later owner', () => {
  const requests = {
    settle: (receipt) => ({ settlements: [{ receipt, outcome: { kind: 'done' } }] }),
    extend: (receipt) => ({ receipts: [receipt] }),
  };
  for (const [type, fieldsOf] of Object.entries(requests)) {
    it(`is not for an owner without its right to judge, in ${type}`, () => {
      const { node, receipt } = nodeWithLeasedJob();
      const later = { ...receipt, token: { epoch: receipt.token.epoch + 1, counter: 1 } };
      const send = () => node.request({ type, ticket: node.nextTicket(), group: 'jobs', ...fieldsOf(later) });
      assert.notEqual(send().type, 'refused', 'while it has the right, there is no later owner');
      node.now = { ...node.now, monotonicMs: node.now.monotonicMs + 5_000 };
      assert.equal(send().why, 'no-owner');
    });
  }
});

it('an owner that is cut off ends the waits of its workers, who can then look for its successor', () => {
  const { node, receipt } = nodeWithLeasedJob();
  const ticket = node.nextTicket();
  node.step({ type: 'lease', ticket, group: 'jobs', count: 1, timeoutMs: 20_000 });
  node.step({ type: 'nodes', available: [] });
  assert.equal(node.response(ticket)?.why, 'no-owner');
  node.step({ type: 'nodes', available: ['node-1'] });
  node.settle(receipt, { kind: 'release' });
  assert.equal(node.lease().length, 1);
});

it('asking for the owner of a group takes none of the room for groups with workers', () => {
  const node = new SingleNode();
  const ask = (group) => node.request({ type: 'extend', ticket: node.nextTicket(), group, receipts: [] }).type;
  const names = Array.from({ length: 1_000 }, (_, i) => `group-${i}`);
  assert.ok(names.map(ask).includes('extended'));
  assert.deepEqual(
    names.filter((group) => node.queues.state(group) !== undefined),
    [],
  );
});

it('an owner without its right lets no job expire, because the next owner may have completed it', () => {
  const node = new SingleNode();
  const positions = [{ origin: 'a', seq: node.disk.size('a') }];
  node.publish({});
  node.now = { ...node.now, monotonicMs: node.now.monotonicMs + 5_000 };
  const expire = () => node.request({ type: 'expire', ticket: node.nextTicket(), group: 'jobs', positions });
  assert.deepEqual([expire().why, node.deadLetters], ['no-quorum', []]);
  assert.equal(expire().count, 1, 'the sole voter has agreed again');
});

describe('a job that expires before the next owner has read it', () => {
  const expire = (node, position) =>
    node.request({ type: 'expire', ticket: node.nextTicket(), group: 'jobs', positions: [position] }).count;

  it('stays with its worker, and keeps its key', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true });
    node.publish({ key: 'ada' }, { key: 'ada' });
    const [receipt] = node.lease(10);
    node.restart();
    assert.deepEqual([expire(node, receipt), node.lease(10), node.settle(receipt)], [0, [], 'settled']);
  });

  it('becomes a dead letter of the run that is due, if it is repeated', () => {
    const node = new SingleNode();
    node.publish({ deliverAtMs: node.now.wallMs, repetition: { cron: '* * * * * *', timezone: 'UTC' } });
    const [receipt] = node.lease();
    node.settle(receipt);
    node.restart();
    expire(node, receipt);
    assert.equal(node.deadLetters[0].runMs, receipt.runMs + 1_000);
  });
});

it('a lease costs no attempt if its release reaches the next owner late', () => {
  const node = new SingleNode();
  node.define({ isOrdered: true, maxAttempts: 1 });
  node.publish({ key: 'ada' });
  const [receipt] = node.lease();
  const hold = node.queues.state('jobs').hold(receipt);
  node.restart();
  assert.deepEqual(node.lease(), []);
  const holds = [{ ...hold, token: { ...hold.token, counter: hold.token.counter + 1 }, leaseMs: 0 }];
  node.append([{ kind: 'record', record: { kind: 'hold', group: 'jobs', replay: noReplay, holds } }]);
  node.wait(35_000);
  assert.deepEqual([node.deadLetters, node.lease().map(({ attempt }) => attempt)], [[], [1]]);
});
