import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from '../queues.fixture.ts';

/** A node whose messages were settled and then replayed. */
function replayedNode(...messages) {
  const node = new SingleNode();
  node.publish(...messages);
  for (const delivery of node.lease(10)) node.settle(delivery);
  node.define({});
  assert.equal(node.replay(0), 'replayed');
  node.wait(1_000);
  return node;
}

/** A replay that includes none of the group's messages. */
function replayNothing(node) {
  const fromMs = node.now.wallMs;
  node.publish({ topic: 'other' });
  assert.equal(node.replay(fromMs), 'replayed');
}

describe('a second replay', () => {
  it('leaves the attempts and the pause of an earlier message as they are', () => {
    const node = replayedNode({});
    node.settle(node.lease()[0], { kind: 'retry', reason: 'busy', delayMs: 60_000 });
    replayNothing(node);
    assert.deepEqual(node.lease(), []);
    node.wait(60_000);
    assert.equal(node.lease()[0].attempt, 2);
  });

  it('does not repeat the settled runs of an earlier message', () => {
    const node = replayedNode({ repetition: { cron: '0 8 * * *', timezone: 'UTC' } });
    assert.equal(node.settle(node.lease()[0]), 'settled');
    replayNothing(node);
    assert.deepEqual(node.lease(), []);
  });

  it('does not repeat an earlier message whose settlement is being written', () => {
    const node = replayedNode({});
    const [receipt] = node.lease();
    const ticket = node.nextTicket();
    const event = { type: 'settle', ticket, group: 'jobs', settlements: [{ receipt, outcome: { kind: 'done' } }] };
    const underWay = node.queues.step(event, node.now);
    node.replay(node.now.wallMs);
    node.carryOut(underWay);
    assert.deepEqual([node.response(ticket).results, node.response(ticket + 1).type], [['settled'], 'replayed']);
    assert.equal(node.queues.state('jobs').isSettled(receipt), true);
  });

  it('still delivers what the first one has left', () => {
    const node = replayedNode({}, {});
    const [done, left] = node.lease(2);
    node.settle(done);
    node.settle(left, { kind: 'release' });
    replayNothing(node);
    assert.deepEqual(
      node.lease(10).map(({ seq }) => seq),
      [left.seq],
    );
  });
});

it('finished replays take no room in a checkpoint', () => {
  const node = replayedNode({});
  const sizes = Array.from({ length: 50 }, () => {
    const fromMs = node.now.wallMs;
    node.publish({});
    for (const delivery of node.lease(10)) node.settle(delivery);
    node.replay(fromMs);
    assert.equal(node.settle(node.lease()[0]), 'settled');
    node.wait(1_000);
    return node.queues.state('jobs').summary().length;
  });
  assert.equal(sizes.at(-1), sizes[5]);
});

it('a group that was defined again can change its order until its first job', () => {
  const node = new SingleNode();
  node.publish({});
  node.settle(node.lease()[0]);
  node.request({ type: 'remove', ticket: node.nextTicket(), group: 'jobs' });
  assert.deepEqual([node.define({}), node.define({ isOrdered: true })], ['defined', 'defined']);
  assert.equal(node.settle(node.lease()[0]), 'settled');
  assert.equal(node.define({ isOrdered: false }), 'refused');
});
