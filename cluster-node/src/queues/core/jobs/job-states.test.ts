import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SingleNode } from '../queues.fixture.ts';
import { noReplay } from '../records/records.ts';

const positionOf = (node, i) => node.disk.messages()[i].position;
const resultsOf = (node, i) => node.disk.resultsOf('jobs', positionOf(node, i));

function read(node, i, more = {}) {
  const jobs = [{ ...positionOf(node, i), keepsResult: node.disk.messages()[i].message.keepsResult === true, ...more }];
  const [{ state, value, why }] = node.request({
    type: 'read-jobs',
    ticket: node.nextTicket(),
    group: 'jobs',
    jobs,
  }).states;
  return [state, value ?? why?.kind].filter(Boolean).join(' ');
}

test('only jobs that ask for a result get one, unless their group asks or they die', () => {
  const node = new SingleNode();
  node.publish({ keepsResult: true }, {}, {}, {});
  const [asked, plain, failed, later] = node.lease(4);
  node.settle(asked, { kind: 'done', result: '1' });
  node.settle(plain, { kind: 'done', result: '2' });
  node.settle(failed, { kind: 'reject', reason: 'useless' });
  assert.deepEqual([read(node, 0), read(node, 1), read(node, 2)], ['done 1', 'done', 'dead']);
  assert.deepEqual(resultsOf(node, 1), []);
  node.define({ keepsResults: true });
  node.settle(later, { kind: 'done', result: '4' });
  assert.equal(read(node, 3), 'done 4');
});

test('reading a job does not start a group, which would keep retention from erasing its topic', () => {
  const node = new SingleNode();
  node.publish({}, { onlyGroup: 'other' });
  assert.equal(read(node, 0), 'open no-worker');
  assert.deepEqual(node.queues.groups(), []);
});

test('a result comes before its settlement in the log', () => {
  const node = new SingleNode();
  node.publish({ keepsResult: true });
  const [job] = node.lease();
  const size = node.disk.size('a');
  node.settle(job);
  const kinds = node.disk.from('a', size, 9).map((entry) => entry.record?.kind ?? entry.kind);
  assert.deepEqual(kinds, ['result', 'finish', 'settle']);
});

test('a replayed job waits again, and then has the ending of its new run', () => {
  const node = new SingleNode();
  node.publish({ keepsResult: true }, {});
  for (const job of node.lease(2)) node.settle(job, { kind: 'reject', reason: 'useless' });
  node.replay(0);
  assert.equal(read(node, 0), 'open no-worker');
  for (const job of node.lease(2)) node.settle(job, { kind: 'done', result: '2' });
  assert.deepEqual([read(node, 0), read(node, 1)], ['done 2', 'done']);
});

test('a new owner writes a result once more before it shows it, and only once', () => {
  const node = new SingleNode();
  node.publish({ keepsResult: true });
  node.settle(node.lease()[0], { kind: 'done', result: '1' });
  node.restart();
  assert.deepEqual([read(node, 0), read(node, 0)], ['done 1', 'done 1']);
  assert.equal(resultsOf(node, 0).length, 2);
});

test('a job that was settled without a result ends after a wait for it, and stays so', () => {
  const node = new SingleNode();
  node.publish({ keepsResult: true });
  const { origin, seq } = positionOf(node, 0);
  const settled = [{ origin, ranges: [[seq, seq + 1]] }];
  node.append([{ kind: 'record', record: { kind: 'settle', group: 'jobs', replay: noReplay, settled } }]);
  assert.equal(read(node, 0), 'open recording');
  node.wait(10_000);
  assert.equal(read(node, 0), 'done');
  assert.match(resultsOf(node, 0)[0].reason, /No result was recorded/);
  const token = { epoch: 0, counter: 9 };
  node.append([{ kind: 'result', group: 'jobs', origin, seq, token, state: 'done', attempts: 0, value: '1' }]);
  assert.equal(read(node, 0), 'done');
});
