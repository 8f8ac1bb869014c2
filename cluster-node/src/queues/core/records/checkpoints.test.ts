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

it('a group whose workers wait in vain writes one checkpoint, unless that would be larger than what it replaces', () => {
  for (const [failures, isWritten] of [
    [0, true],
    [200, false],
  ]) {
    const node = new SingleNode();
    node.publish(...Array.from({ length: 20 + failures }, () => ({})));
    const deliveries = node.leaseAll('jobs');
    const outcome = { kind: 'retry', reason: 'later', delayMs: 3_600_000 };
    const settlements = deliveries.slice(20).map((receipt) => ({ receipt, outcome }));
    node.request({ type: 'settle', ticket: node.nextTicket(), group: 'jobs', settlements });
    for (const delivery of deliveries.slice(0, 20)) node.settle(delivery);
    for (let poll = 0; poll < 6; poll++) {
      node.step({ type: 'lease', ticket: node.nextTicket(), group: 'jobs', count: 1, timeoutMs: 20_000 });
      node.wait(20_000);
    }
    const checkpoints = node.disk.records(new Map()).filter(({ record }) => record.kind === 'checkpoint');
    assert.equal(checkpoints.length, isWritten ? 1 : 0);
  }
});

it('a group writes no second checkpoint while the end of the first is being written', () => {
  for (const every of [20, 21]) {
    const node = new SingleNode(every);
    node.define({ isOrdered: true });
    node.publish(...Array.from({ length: 40 }, () => ({ key: 'ada' })));
    let [delivery] = node.lease();
    for (let i = 1; i < 40; i++) {
      const ticket = node.nextTicket();
      node.step({ type: 'lease', ticket, group: 'jobs', count: 1, timeoutMs: 1_000 });
      node.settle(delivery);
      [delivery] = node.response(ticket).deliveries;
    }
    const ends = node.disk.records(new Map()).filter(({ record }) => record.kind === 'checkpoint');
    const distances = ends.slice(1).map(({ seq }, i) => seq - ends[i].seq);
    assert.ok(distances.length > 0 && distances.every((distance) => distance > every), `${distances}`);
  }
});
