import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from '../queues.fixture.ts';

const group = 'jobs';
const postponed = { kind: 'retry', reason: 'closed', delayMs: 60_000, isPostponed: true };

/** Publishes messages, and returns their positions. */
function publish(node, ...messages) {
  const first = node.disk.size('a');
  node.publish(...messages);
  return messages.map((_, i) => ({ origin: 'a', seq: first + i }));
}
const ask = (node, request) => node.request({ ...request, group, ticket: node.nextTicket() });
const cancel = (node, { origin, seq }) => ask(node, { type: 'cancel-job', position: { origin, seq } });
const stateOf = (node, position) =>
  ask(node, { type: 'read-jobs', jobs: [{ ...position, keepsResult: false }] }).states[0];
const seqsOf = (positions) => positions.map(({ seq }) => seq);

describe('a cancelled job', () => {
  it('never runs, whatever it waits for, also after a crash of the owner', () => {
    const node = new SingleNode();
    const [failed] = publish(node, {});
    node.settle(node.lease()[0], { kind: 'retry', reason: 'failed' });
    const repetition = { cron: '* * * * * *', timezone: 'UTC' };
    const { wallMs } = node.now;
    const others = publish(node, {}, { deliverAtMs: wallMs + 5_000 }, { deliverAtMs: wallMs + 1_000, repetition });
    const kept = publish(node, {});
    for (const position of [failed, ...others]) assert.equal(cancel(node, position).type, 'job-cancelled');
    node.wait(10_000);
    assert.deepEqual(seqsOf(node.leaseAll(group)), seqsOf(kept));
    node.restart();
    assert.deepEqual(seqsOf(node.leaseAll(group)), seqsOf(kept));
    for (const position of [failed, ...others]) assert.equal(stateOf(node, position).state, 'cancelled');
    assert.deepEqual(node.deadLetters, []);
  });

  it('can be far back in the backlog of its key, whose order stays', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true });
    const positions = publish(node, ...Array.from({ length: 6_000 }, () => ({ key: 'k' })));
    for (const position of [positions.at(-1), positions[0], positions[2]]) cancel(node, position);
    for (const expected of [positions[1], positions[3]]) {
      const deliveries = node.leaseAll(group);
      assert.deepEqual(seqsOf(deliveries), [expected.seq]);
      node.settle(deliveries[0]);
    }
    assert.equal(stateOf(node, positions.at(-1)).state, 'cancelled');
  });

  it('keeps its key until its worker has stopped, which can neither extend nor complete it', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true, keepsResults: true });
    const [first, second] = publish(node, { key: 'k' }, { key: 'k' });
    node.wait(60_000);
    const [delivery] = node.lease();
    assert.ok(cancel(node, first).token.counter > delivery.token.counter);
    assert.deepEqual(ask(node, { type: 'extend', receipts: [delivery] }).leaseMs, [0]);
    assert.deepEqual(node.lease(), []);
    assert.equal(node.settle(delivery, { kind: 'done', result: '1' }), 'late');
    assert.equal(stateOf(node, first).state, 'cancelled');
    assert.deepEqual(seqsOf(node.lease()), [second.seq]);
  });

  it('frees its key when its lease ends, and does not become a dead letter', () => {
    const node = new SingleNode();
    node.define({ isOrdered: true, maxAttempts: 1 });
    const [first, second] = publish(node, { key: 'k' }, { key: 'k' });
    node.lease();
    cancel(node, first);
    node.wait(31_000);
    assert.deepEqual([seqsOf(node.lease()), node.deadLetters], [[second.seq], []]);
  });

  it('is announced to workers while they may have it from the previous owner', () => {
    const node = new SingleNode();
    const [running, waiting] = publish(node, {}, {});
    const [delivery] = node.lease();
    node.restart();
    assert.ok(cancel(node, running).token.epoch > delivery.token.epoch);
    assert.equal(node.settle(delivery), 'late');
    node.wait(40_000);
    assert.equal(cancel(node, waiting).token, undefined);
  });

  it('runs as usual if the disk refuses the cancellation', () => {
    const node = new SingleNode();
    const [running, waiting] = publish(node, {}, {});
    const [delivery] = node.lease();
    node.refusals = 2;
    for (const position of [running, waiting]) assert.equal(cancel(node, position).why, 'store-failed');
    assert.equal(node.settle(delivery), 'settled');
    assert.deepEqual(seqsOf(node.lease(5)), [waiting.seq]);
  });

  it('stays done if it was done', () => {
    const node = new SingleNode();
    const [position] = publish(node, {});
    node.settle(node.lease()[0]);
    cancel(node, position);
    assert.equal(stateOf(node, position).state, 'done');
  });
});

describe('a postponed job', () => {
  for (const isOrdered of [false, true]) {
    it(`waits for its time and uses no attempt, also after a crash, ${isOrdered ? 'with' : 'without'} order`, () => {
      const node = new SingleNode();
      node.define({ isOrdered, maxAttempts: 2 });
      publish(node, { key: 'k' });
      const attempts = [];
      for (const outcome of [postponed, postponed, { ...postponed, isPostponed: false }, postponed, postponed]) {
        const [delivery] = node.lease();
        attempts.push(delivery.attempt);
        ask(node, { type: 'extend', receipts: [delivery] });
        node.settle(delivery, outcome);
        if (attempts.length !== 2) node.restart();
        assert.deepEqual(node.lease(), []);
        node.wait(50_000);
        assert.deepEqual(node.lease(), []);
        node.wait(10_001);
      }
      assert.deepEqual([attempts, node.deadLetters], [[1, 1, 1, 2, 2], []]);
    });
  }
});

describe('a job that is leased by its place', () => {
  it('comes before its turn, to one caller at a time, until it is settled', () => {
    const node = new SingleNode();
    const [first, position] = publish(node, {}, {});
    const take = () => ask(node, { type: 'lease-job', position });
    const { deliveries } = take();
    assert.deepEqual(seqsOf(deliveries), [position.seq]);
    assert.equal(take().why, 'in-use');
    node.restart();
    assert.equal(take().why, 'in-use');
    assert.deepEqual(seqsOf(node.lease(5)), [first.seq]);
    assert.equal(node.settle(deliveries[0]), 'settled');
    assert.deepEqual(take().deliveries, []);
  });
});
