import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import type { Delivery } from './events.ts';
import { GroupState } from './groups/group-state.ts';
import { slotOf } from './ownership/slots.ts';
import type { SimMessage } from './queue-disk.fixture.ts';
import { SingleNode } from './queues.fixture.ts';

const seqs = (deliveries: readonly Delivery[]): number[] => deliveries.map(({ seq }) => seq);

/** A node with messages, and the sequence number of the first. */
function nodeWith(...messages: readonly Partial<SimMessage>[]): { node: SingleNode; first: number } {
  const node = new SingleNode();
  const first = node.disk.size('a');
  node.publish(...messages);
  return { node, first };
}

const later = { kind: 'retry', reason: 'no paper', delayMs: 600_000 };

/** Settles messages until no more are delivered. Returns their number. */
function settleAll(node, outcome) {
  const settlements = node.leaseAll('jobs').map((receipt) => ({ receipt, outcome }));
  if (settlements.length === 0) return 0;
  node.request({ type: 'settle', ticket: node.nextTicket(), group: 'jobs', settlements });
  return settlements.length + settleAll(node, outcome);
}

describe('a work queue', () => {
  it('delivers each message once, in order, and never after it was settled', () => {
    const { node, first } = nodeWith({}, {}, {});
    const deliveries = node.lease(10);
    assert.deepEqual(seqs(deliveries), [first, first + 1, first + 2]);
    for (const delivery of deliveries) assert.equal(node.settle(delivery), 'settled');
    node.wait(100_000);
    assert.deepEqual(node.lease(10), []);
  });

  it('wakes a waiting worker when a message arrives', () => {
    const node = new SingleNode();
    const ticket = node.nextTicket();
    assert.equal(node.request({ type: 'lease', ticket, group: 'jobs', count: 5, timeoutMs: 10_000 }), undefined);
    node.wait(1_000);
    node.publish({});
    const response = node.response(ticket);
    assert.ok(response?.type === 'leased' && response.deliveries.length === 1);
  });

  it('responds without messages when the time of a worker is up, and not at all once it has left', () => {
    const node = new SingleNode();
    const [first, second] = [node.nextTicket(), node.nextTicket()];
    for (const ticket of [first, second]) {
      node.step({ type: 'lease', ticket, group: 'jobs', count: 1, timeoutMs: 500 });
    }
    node.step({ type: 'cancel', ticket: second, group: 'jobs' });
    node.wait(600);
    assert.deepEqual(node.response(first), { type: 'leased', ticket: first, deliveries: [] });
    assert.equal(node.response(second), undefined);
  });

  it('delivers a message to another worker when the lease has ended, and the first one is late', () => {
    const { node } = nodeWith({});
    const [lost] = node.lease();
    assert.ok(lost !== undefined);
    node.wait(29_000);
    assert.deepEqual(node.lease(), []);
    node.wait(3_000);
    const [next] = node.lease();
    assert.equal(next?.attempt, 2);
    assert.ok(next.token.counter > lost.token.counter);
    assert.equal(node.settle(lost), 'late');
    assert.equal(node.settle(next), 'settled');
    assert.equal(node.settle(next), 'settled', 'the worker repeats a request whose response was lost');
  });

  it('delivers a message that was handed back immediately, as the same attempt', () => {
    const { node } = nodeWith({});
    const [first] = node.lease();
    assert.ok(first !== undefined);
    const waiting = node.nextTicket();
    node.step({ type: 'lease', ticket: waiting, group: 'jobs', count: 1, timeoutMs: 10_000 });
    assert.equal(node.settle(first, { kind: 'release' }), 'settled');
    const response = node.response(waiting);
    const [second] = response?.type === 'leased' ? response.deliveries : [];
    assert.equal(second?.attempt, 1);
    assert.equal(node.settle(first), 'late');
    assert.equal(node.settle(second), 'settled');
    assert.equal(node.queues.inFlight('jobs'), 0);
  });

  it('confirms a repeated settlement, but no other outcome of the same delivery', () => {
    const outcomes = [{ kind: 'done' }, { kind: 'release' }, later, { kind: 'reject', reason: 'no such order' }];
    for (const outcome of outcomes) {
      const { node } = nodeWith({});
      const [delivery] = node.lease();
      assert.equal(node.settle(delivery, outcome), 'settled');
      assert.deepEqual(
        outcomes.map((second) => node.settle(delivery, second)),
        outcomes.map((second) => (second === outcome ? 'settled' : 'late')),
      );
    }
  });

  it('does not call a repeated settlement late while the first one waits for the voters', () => {
    const { node } = nodeWith({});
    const [receipt] = node.lease();
    const settlements = [{ receipt, outcome: { kind: 'done' } }];
    const settle = () => ({ type: 'settle', ticket: node.nextTicket(), group: 'jobs', settlements });
    const write = node.queues.step(settle(), node.now);
    assert.partialDeepStrictEqual(node.request(settle()), { type: 'refused', why: 'not-confirmed' });
    node.carryOut(write);
    assert.equal(node.settle(receipt), 'settled');
  });

  it('tells a worker that it is late if its message has become a dead letter meanwhile', () => {
    const { node } = nodeWith({});
    node.define({ maxAttempts: 1 });
    const [delivery] = node.lease();
    node.wait(33_000);
    assert.deepEqual([node.deadLetters.length, node.settle(delivery)], [1, 'late']);
  });

  it('extends leases, up to twelve hours', () => {
    const { node } = nodeWith({});
    const [delivery] = node.lease();
    assert.ok(delivery !== undefined);
    const extend = (): number => {
      const ticket = node.nextTicket();
      const response = node.request({ type: 'extend', ticket, group: 'jobs', receipts: [delivery] });
      return response?.type === 'extended' ? (response.leaseMs[0] ?? -1) : -1;
    };
    for (let minutes = 0; minutes < 12 * 60; minutes += 0.25) {
      assert.ok(extend() > 0, `after ${minutes} minutes`);
      node.sleep(15_000);
    }
    extend();
    node.sleep(15_000);
    assert.equal(extend(), 0);
  });

  it('retries with growing delays, and moves the message to the dead letters after five attempts', () => {
    const { node, first } = nodeWith({});
    const delaysMs: number[] = [];
    for (let attempt = 1; attempt <= 5; attempt++) {
      const sinceMs = node.now.monotonicMs;
      let [delivery] = node.lease();
      while (delivery === undefined) {
        node.wait(10);
        [delivery] = node.lease();
      }
      delaysMs.push(node.now.monotonicMs - sinceMs);
      assert.equal(delivery.attempt, attempt);
      assert.equal(node.settle(delivery, { kind: 'retry', reason: `failure ${attempt}` }), 'settled');
    }
    [0, 1_000, 2_000, 4_000, 8_000].forEach((fullMs, i) => {
      const delayMs = delaysMs[i] ?? 0;
      assert.ok(delayMs >= fullMs / 2 && delayMs <= fullMs + 20, `${delayMs} ms before attempt ${i + 1}`);
    });
    assert.deepEqual(node.deadLetters, [{ group: 'jobs', origin: 'a', seq: first, reason: 'failure 5', attempts: 5 }]);
    node.wait(100_000);
    assert.deepEqual(node.lease(), []);
  });

  it('moves rejected and expired messages to the dead letters immediately', () => {
    const { node, first } = nodeWith({}, {}, {});
    const [rejected] = node.lease();
    assert.ok(rejected !== undefined);
    assert.equal(node.settle(rejected, { kind: 'reject', reason: 'no such customer' }), 'settled');
    const [leased] = node.lease();
    assert.ok(leased !== undefined && node.queues.known.groups.isNeeded('jobs', leased));
    const positions = [first, first + 1, first + 2].map((seq) => ({ origin: 'a', seq }));
    const expire = () => node.request({ type: 'expire', ticket: node.nextTicket(), group: 'jobs', positions });
    node.refusals = 1;
    assert.deepEqual(expire(), { type: 'expired', ticket: node.lastTicket, count: 0 });
    assert.deepEqual(expire(), { type: 'expired', ticket: node.lastTicket, count: 1 });
    assert.deepEqual(
      node.deadLetters.map(({ seq, reason, attempts }) => [seq, reason, attempts]),
      [
        [first, 'no such customer', 1],
        [first + 2, 'expired', 0],
      ],
    );
    assert.equal(node.settle(leased), 'settled', 'a worker that has the message can finish');
    assert.ok(!node.queues.known.groups.isNeeded('jobs', leased));
  });

  it('ends a repeated message when it expires, with one dead letter', () => {
    const repetition = { cron: '0 8 * * *', timezone: 'UTC' };
    const { node, first } = nodeWith({ repetition, deliverAtMs: 1 });
    const positions = [{ origin: 'a', seq: first }];
    const expire = () => node.request({ type: 'expire', ticket: node.nextTicket(), group: 'jobs', positions })?.count;
    assert.deepEqual([expire(), expire(), node.deadLetters.length], [1, 0, 1]);
    assert.ok(node.queues.state('jobs')?.isSettled(positions[0]));
  });

  it('delivers urgent messages first, and scheduled ones when their time has come', () => {
    const { node, first } = nodeWith({ priority: 2 }, { priority: 1 }, { priority: 0 }, {});
    node.publish({ deliverAtMs: node.now.wallMs + 60_000, priority: 0 });
    const now = node.lease(10);
    assert.deepEqual(seqs(now), [first + 2, first + 1, first + 3, first]);
    for (const delivery of now) node.settle(delivery);
    node.wait(20_000);
    assert.deepEqual(node.lease(), []);
    node.wait(41_000);
    assert.deepEqual(seqs(node.lease()), [first + 4]);
  });

  for (const isOrdered of [false, true]) {
    const kind = isOrdered ? 'in an ordered group' : 'in a group without order';

    it(`delivers new messages while thousands wait for their next attempt, ${kind}`, () => {
      const node = new SingleNode();
      node.define({ isOrdered });
      node.publish(...Array.from({ length: 6_000 }, (_, i) => ({ key: `${i}` })));
      assert.equal(settleAll(node, later), 6_000);
      node.publish({ key: 'new' });
      assert.equal(settleAll(node, { kind: 'done' }), 1);
      node.wait(later.delayMs);
      assert.equal(settleAll(node, { kind: 'done' }), 6_000);
    });

    it(`delivers new messages while thousands wait for their time, ${kind}`, () => {
      const node = new SingleNode();
      node.define({ isOrdered });
      const deliverAtMs = node.now.wallMs + 60_000;
      node.publish(...Array.from({ length: 6_000 }, (_, i) => ({ key: `${i}`, deliverAtMs })), { key: 'new' });
      assert.equal(settleAll(node, { kind: 'done' }), 1);
      node.wait(60_000);
      assert.equal(settleAll(node, { kind: 'done' }), 6_000);
    });
  }

  it('starts no further messages while more than 20,000 wait for their next attempt', () => {
    const { node } = nodeWith(...Array.from({ length: 25_000 }, () => ({})));
    const failed = settleAll(node, later);
    assert.ok(failed > 20_000 && failed < 24_096, `${failed} failed`);
    node.wait(later.delayMs);
    assert.equal(settleAll(node, { kind: 'done' }), 25_000);
  });

  it('has at most 1,000 messages in flight', () => {
    const { node } = nodeWith(...Array.from({ length: 1_010 }, () => ({})));
    const deliveries = node.lease(2_000);
    assert.equal(deliveries.length, 1_000);
    assert.deepEqual(node.lease(), []);
    const [settled] = deliveries;
    assert.ok(settled !== undefined);
    node.settle(settled);
    assert.equal(node.lease(10).length, 1);
  });

  it('keeps the earliest of any number of scheduled messages in memory', () => {
    const node = new SingleNode();
    const count = 9_000;
    const first = node.disk.size('a');
    const startMs = node.now.wallMs + 100_000;
    // Later messages are due earlier.
    node.publish(...Array.from({ length: count }, (_, i) => ({ deliverAtMs: startMs + (count - i) * 10 })));
    assert.deepEqual(node.lease(), []);
    node.wait(100_000 + count * 10);
    const order: number[] = [];
    for (let deliveries = node.lease(500); deliveries.length > 0; deliveries = node.lease(500)) {
      order.push(...seqs(deliveries));
      for (const delivery of deliveries) assert.equal(node.settle(delivery), 'settled');
      node.wait(100);
    }
    assert.deepEqual(order.length, count);
    assert.equal(new Set(order).size, count);
    assert.ok(order.every((seq) => seq >= first));
  });

  it('says why a message waits', () => {
    const { node, first } = nodeWith({}, {}, { deliverAtMs: 1_700_000_900_000 });
    const why = (seq: number): string | undefined => node.queues.explain('jobs', { origin: 'a', seq }, node.now)?.kind;
    const [delivery] = node.lease();
    assert.ok(delivery !== undefined);
    assert.deepEqual([first, first + 1, first + 2].map(why), ['in-flight', 'no-worker', 'scheduled']);
    node.settle(delivery, { kind: 'retry', reason: 'busy' });
    assert.equal(why(first), 'retry');
    const [second] = node.lease();
    assert.ok(second !== undefined);
    node.settle(second);
    assert.equal(why(first + 1), undefined);
  });

  it('delivers nothing while it is paused, and workers keep what they have', () => {
    const { node, first } = nodeWith({}, {});
    const [delivery] = node.lease();
    assert.ok(delivery !== undefined);
    assert.equal(node.define({ isPaused: true }), 'defined');
    const ticket = node.nextTicket();
    node.step({ type: 'lease', ticket, group: 'jobs', count: 1, timeoutMs: 20_000 });
    assert.equal(node.queues.explain('jobs', { origin: 'a', seq: first + 1 }, node.now)?.kind, 'paused');
    assert.equal(node.settle(delivery), 'settled');
    node.wait(10_000);
    assert.equal(node.response(ticket), undefined);
    assert.equal(node.define({ isPaused: false }), 'defined');
    const response = node.response(ticket);
    assert.deepEqual(response?.type === 'leased' && seqs(response.deliveries), [first + 1]);
  });

  it('repeats what was published since a time, and only once', () => {
    const node = new SingleNode();
    const before = node.disk.size('a');
    node.publish({}, {});
    node.sleep(60_000);
    const fromMs = node.now.wallMs;
    const first = node.disk.size('a');
    node.publish({}, {}, {});
    const [settled, , third, fourth, inProgress] = node.lease(10);
    assert.ok(settled && third && fourth && inProgress);
    for (const delivery of [settled, third]) node.settle(delivery);
    node.settle(fourth, { kind: 'retry', reason: 'busy', delayMs: 100_000 });
    assert.equal(node.replay(fromMs), 'replayed');
    const replayed = node.lease(10);
    assert.deepEqual(seqs(replayed), [first, first + 1], 'neither an earlier message nor one that a worker has');
    assert.deepEqual(
      replayed.map(({ attempt }) => attempt),
      [1, 1],
    );
    for (const delivery of [...replayed, inProgress]) assert.equal(node.settle(delivery), 'settled');
    node.wait(31_000);
    assert.deepEqual(seqs(node.lease(10)), [before + 1], 'the lease of the other one has ended');
  });

  it('is not created by a replay, whose name may be misspelt', () => {
    const { node } = nodeWith({});
    const response = node.request({ type: 'replay', ticket: node.nextTicket(), group: 'jobs', fromMs: 0 });
    assert.equal(response?.type === 'refused' && response.why, 'no-group');
    assert.deepEqual(node.queues.groups(), []);
  });

  it('ends when it is removed, and starts as a new group when it is defined again', () => {
    const { node, first } = nodeWith({}, {}, {});
    const position = { origin: 'a', seq: first + 2 };
    const remove = (group = 'jobs') => node.request({ type: 'remove', ticket: node.nextTicket(), group });
    const refusal = (response: ReturnType<typeof remove>) => response?.type === 'refused' && response.why;
    assert.equal(refusal(remove('billing')), 'no-group');
    assert.deepEqual(node.queues.groups(), [], 'a name that was only asked for is no group');
    const [done, open] = node.lease(2);
    assert.equal(node.settle(done), 'settled');
    assert.equal(node.define({ maxAttempts: 9 }), 'defined');
    const waiting = node.nextTicket();
    node.step({ type: 'lease', ticket: waiting, group: 'jobs', count: 2, timeoutMs: 10_000 });

    assert.equal(remove()?.type, 'removed');
    assert.equal(remove()?.type, 'removed', 'a repeated request has the same result');
    assert.deepEqual(node.queues.groups(), ['jobs']);
    assert.ok(node.response(waiting) !== undefined, 'workers do not wait any longer');
    assert.equal(node.queues.known.groups.isNeeded('jobs', position), false, 'retention can erase its messages');
    assert.equal(
      refusal(node.request({ type: 'lease', ticket: node.nextTicket(), group: 'jobs', count: 1, timeoutMs: 0 })),
      'no-group',
    );
    assert.equal(node.settle(open), undefined);

    assert.equal(node.define({}), 'defined');
    assert.equal(node.queues.state('jobs')?.rules.maxAttempts, 5);
    assert.ok(node.queues.known.groups.isNeeded('jobs', position));
    assert.deepEqual(seqs(node.lease(10)), [first, first + 1, first + 2]);

    remove();
    node.wait(1_000);
    assert.equal(node.define({ topics: ['jobs', 'more'] }, { skipBeforeMs: node.now.wallMs }), 'defined');
    assert.deepEqual(node.lease(10), []);
    node.publish({ topic: 'more' });
    assert.equal(node.lease(10).length, 1);
  });

  it('skips earlier messages if it is defined so before it is used', () => {
    const { node } = nodeWith({}, {});
    node.sleep(1_000);
    const skipBeforeMs = node.now.wallMs;
    const next = node.disk.size('a');
    node.publish({});
    assert.equal(node.define({}, { skipBeforeMs }), 'defined');
    const deliveries = node.lease(10);
    assert.deepEqual(seqs(deliveries), [next]);
    assert.equal(node.define({ maxInFlight: 1 }, { skipBeforeMs: skipBeforeMs + 9_999 }), 'defined');
    node.publish({});
    assert.deepEqual(node.lease(), [], 'one message is in flight');
    assert.equal(deliveries[0] && node.settle(deliveries[0]), 'settled');
    assert.equal(node.lease().length, 1);
  });

  it('summarizes its records, and then allows the earlier ones to be erased', () => {
    const node = new SingleNode(4);
    const ofGroup = () => node.disk.records(new Map()).filter(({ record }) => 'group' in record);
    const needed = () => ofGroup().filter((record) => !node.queues.known.isObsolete(record));
    const count = (isCounted) => needed().filter(({ record }) => isCounted(record.kind)).length;
    const left = () => count((kind) => kind !== 'finish');
    node.publish(...Array.from({ length: 40 }, () => ({})));
    const deliveries = node.lease(40);
    for (const [i, delivery] of deliveries.entries()) {
      // The write of the first summary fails.
      if (i === 4) node.refusals = 1;
      node.settle(delivery);
      if (i === 4) assert.ok(left() >= 4, 'the records before it are still needed');
      assert.ok(left() < 10, `${left()} records are left after ${i + 1} settlements`);
      assert.ok(count((kind) => kind === 'finish') <= count((kind) => kind === 'settle'));
    }
    node.disk.erase((record) => node.queues.known.isObsolete(record));
    const state = new GroupState('jobs');
    for (const { record } of node.disk.records(new Map())) if ('group' in record) state.apply(record);
    const settled = deliveries.filter((delivery) => state.isSettled(delivery));
    assert.equal(settled.length, 39);
  });

  it('changes topics and order until the first message is delivered', () => {
    const node = new SingleNode();
    assert.equal(node.define({ topics: ['jbos'] }), 'defined');
    assert.equal(node.define({ topics: ['jobs'], isOrdered: true }), 'defined');
    node.publish({ key: 'a' }, { key: 'a' });
    const [first, ...others] = node.lease(2);
    assert.deepEqual(others, []);
    assert.equal(node.define({ isOrdered: false }), 'refused', 'a worker has a message');
    node.settle(first, { kind: 'retry', reason: 'busy' });
    assert.equal(node.define({ isOrdered: false }), 'refused', 'a message has failed');
  });

  it('does not keep later messages of a key waiting for the next run of a repeated one', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true });
    const repeated = () => {
      const repetition = { cron: '0 * * * *', timezone: 'UTC' };
      return { key: 'a', repetition, deliverAtMs: node.disk.nextRunMs(repetition, node.now.wallMs) };
    };
    const [later, sooner] = [repeated(), repeated()];
    later.deliverAtMs += 3_600_000;
    node.publish(later, sooner, { key: 'a' });
    const [plain] = node.lease();
    assert.ok(plain !== undefined && plain.runMs === undefined);
    node.settle(plain);
    node.sleep(sooner.deliverAtMs - node.now.wallMs);
    assert.equal(node.lease()[0]?.seq, plain.seq - 1);
  });

  it('repeats a job at its times, each time until it is settled', () => {
    const node = new SingleNode();
    const repetition = { cron: '0 * * * *', timezone: 'UTC' };
    const firstMs = node.disk.nextRunMs(repetition, node.now.wallMs);
    const hourMs = 3_600_000;
    node.publish({ repetition, deliverAtMs: firstMs });
    assert.deepEqual(node.lease(), []);
    node.wait(firstMs - node.now.wallMs);
    const [first] = node.lease();
    assert.equal(first?.runMs, firstMs);
    assert.equal(node.settle(first), 'settled');
    assert.equal(node.settle(first), 'settled', 'a repeated request does not settle the next run');
    node.wait(firstMs + hourMs - 10 - node.now.wallMs);
    assert.deepEqual(node.lease(), []);
    node.wait(10);
    let [next] = node.lease();
    assert.deepEqual([next?.runMs, next?.attempt], [firstMs + hourMs, 1]);
    for (let attempt = 1; attempt <= 5; attempt++) {
      assert.ok(next?.attempt === attempt);
      node.settle(next, { kind: 'retry', reason: 'busy', delayMs: 1_000 });
      node.wait(1_001);
      [next] = node.lease();
    }
    assert.equal(next, undefined);
    assert.equal(node.deadLetters.length, 1, 'only this run has failed');
    node.sleep(3 * hourMs);
    const [last] = node.lease();
    assert.equal(last?.runMs, firstMs + 2 * hourMs, 'a run that was missed comes late');
    node.settle(last, { kind: 'gone' });
    node.sleep(2 * hourMs);
    assert.deepEqual(node.lease(), []);
  });

  it('delivers the job that has been due for longest, so that a repeated one cannot keep others waiting', () => {
    const node = new SingleNode();
    const repetition = { cron: '* * * * * *', timezone: 'UTC' };
    const first = node.disk.size('a');
    const repeated = { repetition, deliverAtMs: node.disk.nextRunMs(repetition, node.now.wallMs) };
    node.publish(repeated, repeated, {});
    node.sleep(10_000);
    const order = Array.from({ length: 5 }, () => {
      const [delivery] = node.lease();
      node.settle(delivery);
      return delivery.seq - first;
    });
    assert.deepEqual(order, [2, 0, 1, 0, 1]);
  });

  it('keeps only a part of many delayed messages in memory when their time has come, and delivers all', () => {
    const node = new SingleNode();
    node.define({ isPaused: true });
    const count = 12_000;
    node.publish(...Array.from({ length: count }, () => ({ deliverAtMs: node.now.wallMs })));
    const last = { origin: 'a', seq: node.disk.size('a') - 1 };
    assert.deepEqual(node.leaseAll('jobs'), []);
    assert.deepEqual(node.queues.explain('jobs', last, node.now), { kind: 'backlog' });
    node.define({ isPaused: false });
    assert.equal(settleAll(node, { kind: 'done' }), count);
  });

  it('reads a delayed message behind thousands of repeated ones that are overdue', () => {
    const node = new SingleNode();
    node.define({ isPaused: true });
    const deliverAtMs = node.now.wallMs;
    const repeated = { repetition: { cron: '* * * * * *', timezone: 'UTC' }, deliverAtMs };
    node.publish(...Array(12_000).fill(repeated), { deliverAtMs, priority: 0 });
    const last = node.disk.size('a') - 1;
    assert.deepEqual(node.leaseAll('jobs'), []);
    node.define({ isPaused: false });
    assert.deepEqual(seqs(node.lease()), [last]);
  });

  it('makes up for the runs of the last minutes after a failure', () => {
    const node = new SingleNode();
    const repetition = { cron: '* * * * *', timezone: 'UTC' };
    const firstMs = node.disk.nextRunMs(repetition, node.now.wallMs);
    const minuteMs = 60_000;
    node.publish({ repetition, deliverAtMs: firstMs });
    const runs = (): number[] => {
      const found: number[] = [];
      for (let [run] = node.lease(); run !== undefined; [run] = node.lease()) {
        found.push(((run.runMs ?? 0) - firstMs) / minuteMs);
        node.settle(run);
      }
      return found;
    };
    node.sleep(firstMs + 2 * minuteMs - node.now.wallMs);
    assert.deepEqual(runs(), [0, 1, 2]);
    node.sleep(60 * minuteMs);
    assert.deepEqual(runs(), [3, 58, 59, 60, 61, 62]);
  });

  it('does not settle a run with the receipt of an earlier one from the previous owner', () => {
    const node = new SingleNode();
    const repetition = { cron: '0 * * * *', timezone: 'UTC' };
    const firstMs = node.disk.nextRunMs(repetition, node.now.wallMs);
    node.publish({ repetition, deliverAtMs: firstMs });
    node.wait(firstMs - node.now.wallMs);
    const [first] = node.lease();
    assert.equal(node.settle(first), 'settled');
    node.wait(3_600_000);
    const earlier = { ...first, token: { epoch: 0, counter: 9 } };
    assert.equal(node.settle(earlier), 'late');
    assert.equal(node.settle({ ...earlier, runMs: firstMs + 3_600_000 }), 'settled');
    assert.deepEqual(node.lease(), []);
  });

  it('skips messages for another group', () => {
    const { node, first } = nodeWith({ onlyGroup: 'billing' }, { onlyGroup: 'jobs' }, {}, { onlyGroup: 'billing' });
    const positions = [{ origin: 'a', seq: first + 3 }];
    node.request({ type: 'expire', ticket: node.nextTicket(), group: 'jobs', positions });
    assert.deepEqual(node.deadLetters, []);
    const deliveries = node.lease(10);
    assert.deepEqual(seqs(deliveries), [first + 1, first + 2]);
    for (const delivery of deliveries) node.settle(delivery);
    assert.equal(node.queues.state('jobs')?.floor().get('a'), first + 4, 'retention can erase all of them');
  });

  it('keeps the lease of a worker whose settlement the disk refuses', () => {
    const { node } = nodeWith({});
    const [delivery] = node.lease();
    assert.ok(delivery !== undefined);
    node.refusals = 1;
    assert.equal(node.settle(delivery), undefined);
    assert.equal(node.settle(delivery), 'settled');
  });
});

describe('an ordered work queue', () => {
  const define = (node: SingleNode, topics: readonly string[]): string | undefined =>
    node.define({ topics, isOrdered: true }, { group: 'billing' });

  it('delivers the messages of a key one at a time, in order, and other keys meanwhile', () => {
    const node = new SingleNode();
    assert.equal(define(node, ['orders']), 'defined');
    const first = node.disk.size('a');
    node.publish(...['ann', 'ann', 'bob', undefined].map((key) => ({ topic: 'orders', key })));
    const deliveries = node.lease(10, 'billing');
    assert.deepEqual(seqs(deliveries), [first, first + 2, first + 3]);
    const behind = node.queues.explain('billing', { origin: 'a', seq: first + 1 }, node.now);
    assert.deepEqual(behind, { kind: 'key', behind: { origin: 'a', seq: first } });
    const [ann] = deliveries;
    assert.ok(ann !== undefined);
    node.settle(ann, { kind: 'retry', reason: 'busy', delayMs: 5_000 }, 'billing');
    assert.deepEqual(node.lease(10, 'billing'), []);
    node.wait(5_001);
    const [again] = node.lease(10, 'billing');
    assert.equal(again?.seq, first);
    node.settle(again, { kind: 'done' }, 'billing');
    assert.deepEqual(seqs(node.lease(10, 'billing')), [first + 1]);
  });

  it('delivers other keys behind thousands of messages of one key, and those in order', () => {
    const node = new SingleNode();
    assert.equal(define(node, ['orders']), 'defined');
    const first = node.disk.size('a');
    const count = 6_000;
    node.publish(
      ...Array.from({ length: count }, (_, i) => ({ topic: 'orders', key: i % 3_000 === 2_999 ? 'bob' : 'ann' })),
    );
    const [ann, bob] = node.leaseAll('billing');
    assert.deepEqual([ann?.seq, bob?.seq], [first, first + 2_999]);
    const seen = [ann, bob];
    for (let next = [ann, bob]; next.length > 0; seen.push(...next)) {
      for (const delivery of next) if (delivery !== undefined) node.settle(delivery, { kind: 'done' }, 'billing');
      next = node.leaseAll('billing');
    }
    const positions = seen.map((delivery) => delivery?.seq ?? 0).filter((seq) => (seq - first) % 3_000 !== 2_999);
    assert.deepEqual(
      positions,
      positions.toSorted((a, b) => a - b),
    );
    assert.equal(seen.length, count);
  });

  it('delivers thousands of messages of a key that a repeated message of another topic has too', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true, topics: ['jobs', 'reminders'] });
    const repetition = { cron: '0 0 1 1 *', timezone: 'UTC' };
    node.publish({ topic: 'reminders', key: 'ann', deliverAtMs: node.now.wallMs + 86_400_000, repetition });
    const first = node.disk.size('a');
    node.publish(...Array.from({ length: 3_100 }, () => ({ key: 'ann' })));
    // More than the 1,024 that one key can keep in memory.
    for (let i = 0; i < 1_100; i++) {
      const delivery = node.lease()[0] ?? node.leaseAll('jobs')[0];
      assert.equal(delivery?.seq, first + i);
      node.settle(delivery);
    }
  });

  it("accepts the settlement of a previous owner's delivery, while a worker has another message of the key", () => {
    const node = new SingleNode();
    assert.equal(define(node, ['orders']), 'defined');
    node.publish(...Array.from({ length: 3 }, () => ({ topic: 'orders', key: 'ann' })));
    const [first] = node.lease(10, 'billing');
    assert.ok(first !== undefined);
    const second = { ...first, seq: first.seq + 1, token: { epoch: 0, counter: 9 } };
    assert.equal(node.settle({ ...second, attempt: 2 }, { kind: 'done' }, 'billing'), 'late');
    assert.equal(node.settle(second, { kind: 'done' }, 'billing'), 'settled');
    assert.deepEqual(node.lease(10, 'billing'), []);
    assert.equal(node.settle(first, { kind: 'done' }, 'billing'), 'settled');
    assert.deepEqual(seqs(node.lease(10, 'billing')), [first.seq + 2]);
  });

  describe('that moves while a worker of a crashed owner may have one of its keys', () => {
    /** A node whose group has a message, and functions that let another node act. */
    function withOtherNode() {
      const node = new SingleNode();
      node.define({ isOrdered: true });
      node.publish({ key: 'a' });
      const last = (kind) => node.disk.records(new Map()).findLast(({ record }) => record.kind === kind).record;
      const receive = (record) =>
        node.step({ type: 'flushed', sizes: [], records: [{ origin: 'b', seq: 0, record }], topics: [], written: [] });
      const ownClaim = () =>
        node.disk.records(new Map()).findLast(({ record }) => record.claim?.slot === slotOf('jobs')).record.claim;
      const outbid = () =>
        receive({ kind: 'claim', claim: { ...ownClaim(), epoch: ownClaim().epoch + 1, origin: 'b' } });
      return { node, last, receive, ownClaim, outbid };
    }

    it('is released with the rest of that time', () => {
      const { node, last, outbid } = withOtherNode();
      /** The other node claims the slot and dies, so that this node takes it back. */
      const releasedAfter = (ms) => {
        node.wait(ms);
        outbid();
        const { unknown } = last('release');
        node.wait(6_000);
        return unknown;
      };
      assert.equal(releasedAfter(0), undefined);
      const [early, late] = [releasedAfter(0), releasedAfter(10_000)];
      assert.ok(early.leaseMs > 25_000 && early.leaseMs <= 31_500, `${early.leaseMs}`);
      assert.ok(Math.abs(early.leaseMs - late.leaseMs - 10_000) < 2_000, `${late.leaseMs}`);
      assert.deepEqual([...early.messages.keys()], ['a']);
      assert.equal(releasedAfter(40_000), undefined);
    });

    it('waits only for the rest, and only with the keys of that owner', () => {
      const { node, receive, ownClaim, outbid } = withOtherNode();
      const messages = node.disk.vector();
      const { epoch } = ownClaim();
      outbid();
      node.publish({ key: 'b' });
      while (ownClaim().epoch === epoch) node.wait(100);
      receive({ kind: 'release', to: ownClaim(), unknown: { messages, leaseMs: 10_000 } });
      assert.equal(node.lease(10).length, 1);
      node.wait(10_000);
      assert.equal(node.lease(10).length, 0);
      node.wait(1_000);
      assert.equal(node.lease(10).length, 1);
    });
  });

  it('cannot change its topics once it has settled a message', () => {
    const node = new SingleNode();
    assert.equal(define(node, ['orders', 'refunds']), 'defined');
    node.publish({ topic: 'orders' });
    assert.equal(node.settle(node.lease(1, 'billing')[0], { kind: 'done' }, 'billing'), 'settled');
    assert.equal(define(node, ['refunds', 'orders']), 'defined');
    assert.equal(define(node, ['orders']), 'refused');
  });
});
