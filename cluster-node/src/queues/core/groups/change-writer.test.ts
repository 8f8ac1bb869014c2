import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from '../queues.fixture.ts';

/**
 * The owner announces a change and dies. Returns a function that lets the records arrive which only its own disk had.
 */
function crashDuring(node, change) {
  const late = [];
  const { carryOut } = node;
  node.carryOut = (effects) => {
    const isChange = ({ type, records }) => type === 'write' && records[0].kind !== 'change';
    late.push(...effects.filter(isChange).flatMap(({ records }) => records));
    carryOut.call(
      node,
      effects.filter((effect) => !isChange(effect)),
    );
  };
  node.step({ ticket: node.nextTicket(), group: 'jobs', ...change });
  node.carryOut = carryOut;
  assert.notDeepEqual(late, []);
  node.restart();
  return () => node.append(late.map((record) => ({ kind: 'record', record })));
}

describe('a change that the next owner did not know', () => {
  const definitions = [{ isOrdered: true }, { topics: ['other'] }, { isPaused: true }];
  for (const rules of definitions) {
    it(`does not set ${JSON.stringify(rules)} later`, () => {
      const node = new SingleNode();
      const arrive = crashDuring(node, { type: 'define', rules });
      arrive();
      const state = node.queues.state('jobs');
      assert.deepEqual(state.rules, state.usualRules);
    });
  }

  for (const change of [{ type: 'remove' }, { type: 'replay', fromMs: 0 }]) {
    it(`leaves settlements, failures and leases as they are: ${change.type}`, () => {
      const node = new SingleNode();
      node.publish({}, {}, {});
      const [done, failed, running] = node.lease(3);
      node.settle(done);
      node.settle(failed, { kind: 'retry', reason: 'busy', delayMs: 0 });
      node.request({ type: 'extend', ticket: node.nextTicket(), group: 'jobs', receipts: [running] });
      crashDuring(node, change)();
      node.restart();
      const delivered = node.lease(10).map(({ seq, attempt }) => [seq, attempt]);
      assert.deepEqual([delivered, node.settle(running)], [[[failed.seq, 2]], 'settled']);
    });
  }

  it('skips no messages later, unless it is repeated', () => {
    for (const isRepeated of [false, true]) {
      const node = new SingleNode();
      node.publish({});
      node.wait(1_000);
      const skipBeforeMs = node.now.wallMs;
      crashDuring(node, { type: 'define', rules: {}, skipBeforeMs })();
      if (isRepeated) assert.equal(node.define({}, { skipBeforeMs }), 'defined');
      assert.equal(node.lease(10).length, isRepeated ? 0 : 1);
    }
  });
});

describe('the next owner respects a lease that was extended between two replays', () => {
  function nodeWithReplayedJob() {
    const node = new SingleNode();
    node.publish({});
    node.settle(node.lease()[0]);
    node.replay(0);
    const [running] = node.lease();
    node.request({ type: 'extend', ticket: node.nextTicket(), group: 'jobs', receipts: [running] });
    return { node, running };
  }

  it('if the earlier owner wrote the second replay', () => {
    const { node, running } = nodeWithReplayedJob();
    node.replay(0);
    node.restart();
    assert.deepEqual([node.lease(), node.settle(running)], [[], 'settled']);
  });

  it('if it writes the second replay before it has loaded the job', () => {
    const { node, running } = nodeWithReplayedJob();
    node.restart();
    node.replay(0);
    assert.deepEqual([node.lease(), node.settle(running)], [[], 'settled']);
  });
});

it('an inherited lease that has expired before a replay does not outrank the attempts after the replay', () => {
  const node = new SingleNode();
  const extend = (receipt) =>
    node.request({ type: 'extend', ticket: node.nextTicket(), group: 'jobs', receipts: [receipt] });
  node.publish({});
  node.settle(node.lease()[0], { kind: 'retry', reason: 'busy', delayMs: 0 });
  extend(node.lease()[0]);
  node.restart();
  node.wait(60_000);
  node.replay(0);
  const [running] = node.lease();
  extend(running);
  node.restart();
  assert.deepEqual([running.attempt, node.lease(), node.settle(running)], [1, [], 'settled']);
});

it('a removal ends no workers before it is confirmed', () => {
  const node = new SingleNode();
  node.define({});
  const { carryOut } = node;
  node.carryOut = (effects) => {
    const removal = effects.find(({ records }) => records?.[0].kind === 'define');
    if (removal === undefined) carryOut.call(node, effects);
    else node.append(removal.records.map((record) => ({ kind: 'record', record })));
  };
  node.step({ type: 'remove', ticket: node.nextTicket(), group: 'jobs' });
  node.lease();
  assert.deepEqual([node.queues.state('jobs').isRemoved, node.response(node.lastTicket).why], [true, 'no-owner']);
});
