import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { GroupState } from '../groups/group-state.ts';
import { SingleNode } from '../queues.fixture.ts';
import { Checkpoints } from './checkpoints.ts';
import { noReplay } from './records.ts';

describe('the checkpoints of a group', () => {
  it('are due after a number of records, and earlier if the group is idle', () => {
    const applied = new Map([['a', 10]]);
    const checkpoints = new Checkpoints(20, applied);
    const state = new GroupState('jobs');
    const settle = (count: number) => {
      for (let i = 0; i < count; i++) state.apply({ kind: 'settle', group: 'jobs', replay: noReplay, settled: [] });
    };
    settle(19);
    assert.equal(checkpoints.next(state), undefined);
    settle(1);
    const first = checkpoints.next(state);
    assert.deepEqual(first?.end, { kind: 'checkpoint', group: 'jobs', replaces: new Map([['a', 10]]) });
    settle(19);
    assert.equal(checkpoints.next(state, true), undefined, 'the first one is not confirmed yet');
    state.apply(first.end);
    checkpoints.ended(state);
    settle(15);
    assert.equal(checkpoints.next(state, true), undefined);
    settle(1);
    applied.set('a', 60);
    assert.equal(checkpoints.next(state), undefined);
    assert.notEqual(checkpoints.next(state, true), undefined);
  });
});

describe('the records of a group become obsolete, although its workers never return', () => {
  const endings = {
    'after its removal': (node) => node.request({ type: 'remove', ticket: node.nextTicket(), group: 'jobs' }),
    'after a change of its owner': (node) => node.restart(),
  };
  for (const [name, end] of Object.entries(endings)) {
    it(name, () => {
      const node = new SingleNode();
      for (let i = 0; i < 50; i++) {
        node.publish({});
        node.settle(node.lease()[0]);
      }
      end(node);
      node.wait(61_000);
      const needed = node.disk.records(new Map()).filter((placed) => !node.queues.known.isObsolete(placed));
      assert.equal(needed.filter(({ record }) => record.kind === 'settle').length, 1);
    });
  }
});
