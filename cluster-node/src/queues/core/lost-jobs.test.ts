import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from './queues.fixture.ts';

const call = '0123456789abcdef';
const send = (node, event) => node.request({ ticket: node.nextTicket(), group: 'jobs', ...event });
const leaseIn = (node, call, timeoutMs = 0) => send(node, { type: 'lease', count: 1, timeoutMs, calls: [call] });
const attempts = (node) => node.lease(10).map(({ attempt }) => attempt);

describe('a call whose response has reached no worker', () => {
  it('returns its job at once and without an attempt, but not those of other calls', () => {
    const node = new SingleNode();
    node.publish({}, {});
    const [lost] = leaseIn(node, call).deliveries;
    leaseIn(node, 'f'.repeat(16));
    send(node, { type: 'abandon', calls: [call] });
    assert.deepEqual(
      node.lease(10).map(({ seq, attempt }) => [seq, attempt]),
      [[lost.seq, 1]],
    );
  });

  it('returns only its own job of a request that several workers share, also at the next owner', () => {
    for (const restarts of [false, true]) {
      const node = new SingleNode();
      node.define({ isOrdered: true });
      node.publish({ key: 'ada' }, { key: 'bob' }, { key: 'eve' });
      const calls = ['a'.repeat(16), call, 'b'.repeat(16)];
      const [, lost] = send(node, { type: 'lease', count: 3, timeoutMs: 0, calls }).deliveries;
      if (restarts) node.restart();
      send(node, { type: 'abandon', calls: [call] });
      assert.deepEqual(
        node.lease(10).map(({ seq, attempt }) => [seq, attempt]),
        [[lost.seq, 1]],
      );
      assert.equal(send(node, { type: 'lease', count: 3, timeoutMs: 0, calls }).why, 'abandoned');
    }
  });

  it('gets no job if it still waits, or arrives later', () => {
    const node = new SingleNode();
    leaseIn(node, call, 20_000);
    send(node, { type: 'abandon', calls: [call] });
    node.publish({});
    assert.deepEqual([leaseIn(node, call).type, attempts(node)], ['refused', [1]]);
  });

  it('does not get the job that it names either', () => {
    const node = new SingleNode();
    const position = { origin: 'a', seq: node.disk.size('a') };
    node.publish({});
    send(node, { type: 'abandon', calls: [call] });
    assert.deepEqual([send(node, { type: 'lease-job', position, call }).why, attempts(node)], ['abandoned', [1]]);
  });

  it('returns its job at the next owner too', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true });
    node.publish({ key: 'ada' });
    leaseIn(node, call);
    node.restart();
    assert.deepEqual(attempts(node), []);
    send(node, { type: 'abandon', calls: [call] });
    assert.deepEqual(attempts(node), [1]);
  });
});

describe('an ordered group after a crash of its owner', () => {
  function nodeWithBusyKey() {
    const node = new SingleNode();
    node.define({ isOrdered: true });
    node.publish({ key: 'ada' }, { key: 'ada' }, { key: 'bob' });
    return { node, running: node.lease()[0] };
  }

  it('continues at once, except for the keys that workers have', () => {
    const { node, running } = nodeWithBusyKey();
    node.restart();
    const next = () => node.lease(10).map(({ seq }) => seq - running.seq);
    assert.deepEqual([next(), node.settle(running), next()], [[2], 'settled', [1]]);
  });

  it('waits with all keys if that owner did not write its deliveries down, and only this once', () => {
    const { node } = nodeWithBusyKey();
    const isKnownToOlderNodes = ({ record }) => record.kind !== 'accounted' && record.kind !== 'hold';
    node.disk.erase((placed) => !isKnownToOlderNodes(placed));
    node.restart();
    assert.deepEqual(attempts(node), []);
    node.wait(32_000);
    node.restart();
    assert.deepEqual(attempts(node), [1, 1]);
  });

  it('has delivered nothing that the disk refused', () => {
    const { node } = nodeWithBusyKey();
    node.refusals = 1;
    assert.deepEqual([attempts(node), attempts(node)], [[], [1]]);
  });
});

describe('a job that outlasts its lease', () => {
  function nodeWithOverdueJob() {
    const node = new SingleNode();
    node.publish({});
    const [receipt] = node.lease();
    node.wait(40_000);
    return { node, receipt };
  }

  it('is settled by a late success, also at the next owner', () => {
    for (const restarts of [false, true]) {
      const { node, receipt } = nodeWithOverdueJob();
      if (restarts) node.restart();
      assert.deepEqual([node.settle(receipt), attempts(node)], ['settled', []]);
    }
  });

  it('stays with the next worker once that has it', () => {
    const { node, receipt } = nodeWithOverdueJob();
    const [next] = node.lease();
    assert.deepEqual([node.settle(receipt), node.settle(next)], ['late', 'settled']);
  });

  it('cannot cancel a replay', () => {
    const { node, receipt } = nodeWithOverdueJob();
    node.replay(0);
    assert.deepEqual([node.settle(receipt), attempts(node)], ['late', [1]]);
  });
});

for (const maxAttempts of [2, 3, 5]) {
  for (const culprit of [0, 4, 9]) {
    it(`of ten jobs with ${maxAttempts} attempts, only number ${culprit}, which crashes its worker, becomes a dead letter`, () => {
      const node = new SingleNode();
      node.define({ maxAttempts });
      const first = node.disk.size('a');
      node.publish(...Array.from({ length: 10 }, () => ({})));
      for (let round = 0; round < 20; round++) {
        const jobs = node.lease(10);
        if (!jobs.some(({ seq }) => seq === first + culprit)) for (const job of jobs) node.settle(job);
        node.wait(50_000);
      }
      assert.deepEqual([node.deadLetters.map(({ seq }) => seq - first), attempts(node)], [[culprit], []]);
    });
  }
}

it('the jobs of a bridge that was killed return after ten seconds', () => {
  const node = new SingleNode();
  const group = 'bridge/orders';
  node.lease(1, group);
  node.publish({ topic: group });
  const [{ leaseMs }] = node.lease(1, group);
  node.wait(12_000);
  assert.deepEqual([leaseMs, node.lease(1, group).length], [10_000, 1]);
});

it('a failed job that is erased while its group has no workers does not stay among the retrying ones', () => {
  const node = new SingleNode();
  node.publish({}, {});
  const [failed, later] = node.lease(2);
  node.settle(failed, { kind: 'retry', reason: 'no paper' });
  node.settle(later);
  node.wait(61_000);
  node.disk.eraseAt(failed);
  node.step({ type: 'erased', messages: [{ topic: 'jobs', origin: failed.origin, seq: failed.seq }] });
  assert.deepEqual([attempts(node), node.queues.state('jobs').retrying], [[], 0]);
});
