import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from './queues.fixture.ts';

function fullNode(rules = {}) {
  const node = new SingleNode();
  node.define({ keepsResults: true, ...rules });
  node.publish({}, {});
  node.noRoomFor = ['new'];
  const ask = (type, more = {}) => node.request({ type, ticket: node.nextTicket(), group: 'jobs', ...more });
  return { node, ask };
}

describe('a group whose disk is full up to its reserve', () => {
  for (const outcome of [
    { kind: 'done', result: '1' },
    { kind: 'retry', reason: 'busy' },
    { kind: 'reject', reason: 'expired' },
  ]) {
    it(`refuses the outcome ${outcome.kind} with a text, and takes it from the same worker later`, () => {
      const { node, ask } = fullNode();
      const [receipt] = node.lease();
      assert.equal(ask('settle', { settlements: [{ receipt, outcome }] }).why, 'store-failed');
      node.wait(5_000);
      node.noRoomFor = [];
      assert.equal(node.settle(receipt, outcome), 'settled');
    });
  }

  it('lets workers start, lease, extend and settle, and lets jobs be cancelled', () => {
    const { node, ask } = fullNode({ isOrdered: true });
    assert.equal(node.define({ keepsResults: true }), 'defined');
    const [first, second] = node.lease(2);
    assert.equal(ask('extend', { receipts: [first] }).type, 'extended');
    assert.equal(node.settle(first), 'settled');
    assert.equal(ask('cancel-job', { position: second }).type, 'job-cancelled');
  });

  it('writes nothing for changes, but can be removed', () => {
    const { node, ask } = fullNode();
    node.noRoomFor = ['new', 'work'];
    const size = node.disk.size('a');
    assert.deepEqual([node.define({ maxAttempts: 2 }), node.replay(0)], ['refused', 'refused']);
    assert.equal(node.disk.size('a'), size);
    assert.equal(ask('remove').type, 'removed');
  });

  it('counts no attempts meanwhile, and lets a job expire whose lease has ended', () => {
    const { node, ask } = fullNode({ maxAttempts: 1 });
    node.noRoomFor = ['new', 'work'];
    const positions = node.lease(2);
    assert.equal(ask('expire', { positions }).count, 0);
    node.wait(40_000);
    assert.deepEqual(node.deadLetters, []);
    assert.equal(ask('expire', { positions }).count, 2);
    assert.deepEqual(
      node.deadLetters.map(({ reason, attempts }) => `${reason} ${attempts}`),
      ['expired 0', 'expired 0'],
    );
    assert.equal(node.queues.inFlight('jobs'), 0);
  });
});

describe('an ordered group with a long backlog keeps its order after the disk has refused', () => {
  for (const [type, about] of [
    ['cancel-job', (position) => ({ position })],
    ['expire', (position) => ({ positions: [position] })],
  ]) {
    it(`the request ${type}`, () => {
      const node = new SingleNode();
      node.define({ isOrdered: true });
      node.publish(...Array.from({ length: 3_000 }, (_, i) => ({ key: `key ${Math.floor(i / 3)}` })));
      const [first] = node.lease();
      for (let i = 0; i < 3; i++) node.lease(0);
      node.settle(first);
      const second = { origin: first.origin, seq: first.seq + 1 };
      node.noRoomFor = ['new', 'work', 'freeing'];
      node.request({ type, ticket: node.nextTicket(), group: 'jobs', ...about(second) });
      node.noRoomFor = [];
      assert.equal(node.lease()[0].seq, second.seq);
    });
  }
});

for (const outcome of [{ kind: 'retry', reason: 'busy' }, { kind: 'release' }]) {
  it(`a job is not worked on after a ${outcome.kind}, so that its bytes count when it expires`, () => {
    const node = new SingleNode();
    node.publish({});
    const [receipt] = node.lease();
    assert.equal(node.queues.isWorkedOn('jobs', receipt), true);
    node.settle(receipt, outcome);
    assert.equal(node.queues.isWorkedOn('jobs', receipt), false);
  });
}
