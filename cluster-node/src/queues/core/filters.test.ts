import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { isSkippedBy } from './groups/job-filter.ts';
import { SingleNode } from './queues.fixture.ts';
import { decodeRecord, encodeRecord } from './records/record-bytes.ts';

const filter = { author: 'ada' };
const [ada, bob] = [{ author: 'ada' }, { author: 'bob' }];

function filtered(rules = {}): SingleNode {
  const node = new SingleNode();
  assert.equal(node.define({ filter, ...rules }), 'defined');
  return node;
}

const idsOf = (node, deliveries) => deliveries.map(({ origin, seq }) => node.disk.from(origin, seq, 1)[0].id);

describe('a group with a filter', () => {
  it('settles the messages that it skips, also after a restart and a replay', () => {
    const node = filtered();
    node.publish(bob, ada, bob, ada, bob);
    for (const again of [() => node.restart(), () => node.replay(0)]) {
      again();
      const jobs = node.leaseAll('jobs');
      assert.deepEqual(idsOf(node, jobs), [1, 3]);
      for (const job of jobs) node.settle(job);
      assert.ok(node.disk.messages().every(({ position }) => !node.queues.known.groups.isNeeded('jobs', position)));
    }
  });

  it('does not let a skipped message hold up its key, even one that is due later', () => {
    const node = filtered({ isOrdered: true });
    node.publish({ ...bob, key: 'k', deliverAtMs: node.now.wallMs + 60_000 }, { ...ada, key: 'k' });
    assert.deepEqual(idsOf(node, node.lease(5)), [1]);
  });

  it('delivers while the settlement of skipped messages is being written', () => {
    const node = filtered({ maxInFlight: 1 });
    node.publish(bob, bob, ada);
    const lease = { type: 'lease', ticket: node.nextTicket(), group: 'jobs', count: 5, timeoutMs: 0 } as const;
    const leased = node.queues.step(lease, node.now).find(({ type }) => type === 'leased');
    assert.deepEqual(idsOf(node, leased.deliveries), [2]);
    assert.equal(node.queues.inFlight('jobs'), 1);
  });

  it('finds a message behind more skipped ones than fit into memory', () => {
    const node = filtered();
    node.publish(...Array.from({ length: 5_000 }, () => bob), ada);
    assert.deepEqual(idsOf(node, node.leaseAll('jobs')), [5_000]);
  });

  it('takes turns with other groups to read a long backlog, and leaves time for other work in between', (t) => {
    const node = new SingleNode();
    const groups = ['jobs', 'billing'];
    for (const group of groups) assert.equal(node.define({ topics: ['jobs'], filter }, { group }), 'defined');
    node.publish(...Array.from({ length: 5_000 }, () => bob), ada);
    const { mock: reads } = t.mock.method(node.disk, 'read');
    const tickets = groups.map((group) => {
      const ticket = node.nextTicket();
      node.step({ type: 'lease', ticket, group, count: 1, timeoutMs: 1_000 });
      return ticket;
    });
    assert.equal(reads.callCount(), groups.length);
    for (let turn = 0; turn < 8; turn++) {
      reads.resetCalls();
      node.publish(bob);
      node.wait(1);
      assert.equal(reads.callCount(), 1, `turn ${turn}`);
    }
    for (const ticket of tickets) assert.deepEqual(idsOf(node, node.response(ticket).deliveries), [5_000]);
  });

  it('waits for its turn to read also when a late write has freed its memory', (t) => {
    const node = filtered({ isOrdered: true });
    node.publish(...Array.from({ length: 10_000 }, () => bob), ada);
    const delayed = t.mock.method(node, 'carryOut', () => {});
    const ticket = node.nextTicket();
    node.step({ type: 'lease', ticket, group: 'jobs', count: 1, timeoutMs: 1_000 });
    node.wait(20);
    const effects = delayed.mock.calls.flatMap((call) => call.arguments[0]);
    delayed.mock.restore();
    const { mock: reads } = t.mock.method(node.disk, 'read');
    node.carryOut(effects);
    assert.equal(reads.callCount(), 0);
    node.wait(20);
    assert.deepEqual(idsOf(node, node.response(ticket).deliveries), [10_000]);
  });

  it('makes no dead letter of a skipped message that expires', () => {
    const node = filtered();
    node.publish(bob, ada);
    const positions = node.disk.messages().map(({ position }) => position);
    node.request({ type: 'expire', ticket: node.nextTicket(), group: 'jobs', positions });
    assert.deepEqual(idsOf(node, node.deadLetters), [1]);
    assert.ok(positions.every((position) => !node.queues.known.groups.isNeeded('jobs', position)));
  });

  it('keeps it while other settings change, and loses it with new topics', () => {
    const node = filtered();
    node.define({ maxAttempts: 2 });
    assert.deepEqual(node.queues.state('jobs').rules.filter, filter);
    node.define({ topics: ['jobs'] });
    assert.equal(node.queues.state('jobs').rules.filter, undefined);
  });

  it('refuses another one after it has settled messages, but not the same one in another form', () => {
    const node = filtered({ filter: { headers: { a: '1', b: '2' } } });
    node.publish(bob);
    node.lease();
    for (const rules of [{ filter }, { filter: {} }, { topics: ['jobs'] }]) assert.equal(node.define(rules), 'refused');
    assert.equal(node.define({ topics: ['jobs'], filter: { key: undefined, headers: { b: '2', a: '1' } } }), 'defined');
  });

  it('gets what the old filter skipped when it is removed and defined with another one', () => {
    const node = filtered();
    node.publish(bob, ada);
    node.settle(node.lease()[0]);
    node.request({ type: 'remove', ticket: node.nextTicket(), group: 'jobs' });
    assert.equal(node.define({ filter: bob }), 'defined');
    assert.deepEqual(idsOf(node, node.leaseAll('jobs')), [0]);
  });

  it('never skips a dead letter that was published once more, but any other message that names the group', () => {
    const addressed = { author: 'operator', headers: { 'grapevine-group': 'jobs' } };
    assert.equal(isSkippedBy(filter, addressed), true);
    const redriven = { ...addressed, headers: { ...addressed.headers, 'grapevine-job-author': 'ada' } };
    assert.equal(isSkippedBy({ ...filter, headers: { 'grapevine-delay-ms': '5' } }, redriven), false);
  });
});

describe('a stored filter', () => {
  const rules = { topics: ['a', 'b'], isOrdered: true, maxAttempts: 5, maxInFlight: 9, isPaused: false };
  const long = { ...rules, filter: { key: '€'.repeat(80), headers: { region: 'ü'.repeat(350) } } };
  const definition = (rules) => ({ kind: 'define', group: 'jobs', token: { epoch: 1, counter: 2 }, rules }) as const;

  it('is read as it was written', () => {
    for (const record of [definition(long), definition({ ...long, isPaused: true })]) {
      assert.deepEqual(encodeRecord(record).map(decodeRecord), [record]);
    }
  });
});

it('inspecting a group does not start it, and its first worker still settles what it skips', () => {
  const node = new SingleNode();
  const seq = node.disk.size('a');
  node.publish({ onlyGroup: 'billing' }, { deliverAtMs: node.now.wallMs + 60_000 });
  node.queues.inspect('jobs', node.now);
  node.wait(1);
  assert.equal(node.queues.explain('jobs', { origin: 'a', seq: seq + 1 }, node.now).kind, 'scheduled');
  assert.deepEqual(node.queues.groups(), []);
  assert.deepEqual(node.lease(), []);
  assert.ok(node.queues.state('jobs').isSettled({ origin: 'a', seq }));
});
