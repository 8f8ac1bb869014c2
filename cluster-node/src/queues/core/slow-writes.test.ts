/** Records can take long to reach the disk and the voters, or fail, while other requests arrive. */
import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { GroupState } from './groups/group-state.ts';
import { SingleNode } from './queues.fixture.ts';

const done = { kind: 'done' };

/** Sends a request. Its records are written when the result is given to `carryOut`. */
function send(node, request) {
  return node.queues.step({ ticket: node.nextTicket(), group: 'jobs', ...request }, node.now);
}

function nodeWithLeasedJob() {
  const node = new SingleNode();
  node.publish({});
  return { node, receipt: node.lease()[0] };
}

describe('while records are being written', () => {
  for (const outcome of [done, { kind: 'retry', reason: 'busy', delayMs: 3_600_000 }]) {
    it(`a replay includes a job that is settled as ${outcome.kind}`, () => {
      const { node, receipt } = nodeWithLeasedJob();
      send(node, { type: 'lease', count: 1, timeoutMs: 20_000 });
      const waiting = node.lastTicket;
      const replay = send(node, { type: 'replay', fromMs: 0 });
      node.carryOut([...replay, ...send(node, { type: 'settle', settlements: [{ receipt, outcome }] })]);
      assert.partialDeepStrictEqual(node.response(waiting), { deliveries: [{ seq: receipt.seq, attempt: 1 }] });
    });
  }

  it('a replay does not revive the lease of a job that is being settled', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true, maxAttempts: 1 });
    node.publish({ key: 'ada' });
    const [receipt] = node.lease();
    const { carryOut } = node;
    const replay = send(node, { type: 'replay', fromMs: 0 });
    const effects = [...replay, ...send(node, { type: 'settle', settlements: [{ receipt, outcome: done }] })];
    // The records reach the disk in the order in which they were requested.
    node.carryOut = (later) => effects.push(...later);
    for (const effect of effects) carryOut.call(node, [effect]);
    node.carryOut = carryOut;
    assert.partialDeepStrictEqual(node.lease(), [{ seq: receipt.seq, attempt: 1 }]);
  });

  it('an erasure does not settle messages of the topics that the group is about to read', () => {
    const node = new SingleNode();
    node.define({ isPaused: true });
    node.publish({ topic: 'new' }, {});
    node.lease();
    const define = send(node, { type: 'define', rules: { topics: ['new'], isPaused: false } });
    const messages = [{ topic: 'jobs', ...node.disk.messages()[1].position }];
    node.carryOut([...define, ...node.queues.step({ type: 'erased', messages }, node.now)]);
    assert.equal(node.lease(10).length, 1);
  });

  it('a release ends an extended lease, also for the next owner', () => {
    const { node, receipt } = nodeWithLeasedJob();
    const extend = send(node, { type: 'extend', receipts: [receipt] });
    const release = send(node, { type: 'settle', settlements: [{ receipt, outcome: { kind: 'release' } }] });
    node.carryOut([...extend, ...release]);
    node.restart();
    assert.partialDeepStrictEqual(node.lease(), [{ attempt: 1 }]);
  });

  for (const flushMs of [6_000, 20_000]) {
    it(`a claim stays valid, although it takes ${flushMs} ms`, () => {
      const node = new SingleNode();
      const carryOut = node.carryOut.bind(node);
      const writes = [];
      node.carryOut = (effects) => writes.push({ dueMs: node.now.monotonicMs + flushMs, effects });
      const untilMs = node.now.monotonicMs + flushMs + 3_000;
      node.restart();
      while (node.now.monotonicMs < untilMs) {
        node.wait(100);
        while (writes[0]?.dueMs <= node.now.monotonicMs) carryOut(writes.shift().effects);
      }
      node.wait(1_000);
      assert.ok(node.queues.mayDeliver('jobs', node.now.monotonicMs));
    });
  }
});

describe('when the disk refuses the records', () => {
  it('of a removal, workers keep their jobs', () => {
    const { node, receipt } = nodeWithLeasedJob();
    node.refusals = 1;
    node.carryOut(send(node, { type: 'remove' }));
    assert.equal(node.response(node.lastTicket).why, 'store-failed');
    assert.deepEqual([node.lease(), node.settle(receipt)], [[], 'settled']);
  });

  it('of an expiry, the job waits as before', () => {
    const { node, receipt } = nodeWithLeasedJob();
    node.settle(receipt, { kind: 'release' });
    node.refusals = 1;
    node.carryOut(send(node, { type: 'expire', positions: [receipt] }));
    assert.equal(node.queues.inFlight('jobs'), 0);
    assert.partialDeepStrictEqual(node.lease(), [{ attempt: 1 }]);
  });

  it('of an expiry, no job with the same key has overtaken it', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true });
    node.publish({ key: 'ada' }, { key: 'ada' });
    const [{ position }] = node.disk.messages();
    const expire = send(node, { type: 'expire', positions: [position] });
    assert.deepEqual(node.lease(), []);
    node.refusals = 1;
    node.carryOut(expire);
    assert.partialDeepStrictEqual(node.lease(), [position]);
  });

  it('of a change of the topics, a job that was erased meanwhile does not block its key', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true });
    node.publish({ key: 'ada', deliverAtMs: node.now.wallMs + 86_400_000 }, { key: 'ada' });
    node.lease();
    const define = send(node, { type: 'define', rules: { topics: ['new'] } });
    const [{ position }] = node.disk.messages();
    node.disk.eraseAt(position);
    node.step({ type: 'erased', messages: [{ topic: 'jobs', ...position }] });
    node.refusals = 1;
    node.carryOut(define);
    assert.equal(node.lease().length, 1);
  });

  it('of a settlement, its repetition is not called late', () => {
    const node = new SingleNode();
    node.publish({}, {});
    const [a, b] = node.lease(2).map((receipt) => ({ receipt, outcome: done }));
    node.refusals = 1;
    node.carryOut([[a], [a, b]].flatMap((settlements) => send(node, { type: 'settle', settlements })));
    assert.equal(node.response(node.lastTicket).why, 'not-confirmed');
    assert.deepEqual([node.settle(a.receipt), node.settle(b.receipt)], ['settled', 'settled']);
  });

  it('about a job of another group, they are written again once a second', () => {
    const node = new SingleNode();
    node.publish({ onlyGroup: 'others' });
    node.refusals = 10;
    node.carryOut(send(node, { type: 'lease', count: 1, timeoutMs: 20_000 }));
    node.wait(4_500);
    assert.equal(node.refusals, 5);
    node.wait(6_000);
    assert.ok(node.queues.state('jobs').isSettled(node.disk.messages()[0].position));
  });
});

describe('a record that the previous owner wrote, but could not pass on in time', () => {
  /** Lets the next owner read the group first. */
  function arriveLate(node, records) {
    node.restart();
    node.lease();
    const before = node.disk.vector();
    const entries = records.map((record) => ({ kind: 'record', record }));
    node.disk.append('b', 0, entries);
    const sizes = [{ origin: 'b', size: records.length }];
    node.step({ type: 'flushed', sizes, records: node.disk.records(before), topics: [], written: [] });
  }
  const token = { epoch: 1, counter: 9 };
  const { usualRules } = new GroupState('jobs');
  const definition = (rules) => ({ kind: 'define', group: 'jobs', token, rules: { ...usualRules, ...rules } });

  it('makes the group ordered', () => {
    const node = new SingleNode();
    arriveLate(node, [definition({ isOrdered: true })]);
    node.publish({ key: 'ada' }, { key: 'ada' });
    assert.equal(node.lease(10).length, 1);
  });

  it('changes its topics', () => {
    const node = new SingleNode();
    node.publish({ topic: 'new' });
    arriveLate(node, [definition({ topics: ['new'] })]);
    assert.equal(node.lease(10).length, 1);
  });

  it('replays its jobs', () => {
    const { node, receipt } = nodeWithLeasedJob();
    node.settle(receipt);
    const positions = [{ origin: receipt.origin, ranges: [[0, receipt.seq + 1]] }];
    arriveLate(node, node.queues.state('jobs').replayRecords(token, positions));
    assert.equal(node.lease(10).length, 1);
  });

  it('leaves workers their jobs if it changes only limits', () => {
    const node = new SingleNode();
    node.publish({});
    arriveLate(node, [definition({ maxAttempts: 9 })]);
    assert.deepEqual([node.queues.inFlight('jobs'), node.lease()], [1, []]);
  });
});
