import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from '../queues.fixture.ts';

/** Sends all requests before the disk has written anything. Returns the types of the responses. */
function together(node, ...requests) {
  const events = requests.map((request) => ({ ticket: node.nextTicket(), group: 'jobs', ...request }));
  node.carryOut(events.flatMap((event) => node.queues.step(event, node.now)));
  return events.map(({ ticket }) => node.response(ticket)?.type);
}

function nodeWithSettledJob() {
  const node = new SingleNode();
  node.publish({});
  node.settle(node.lease()[0]);
  node.wait(1_000);
  return node;
}

describe('changes of a group that arrive together', () => {
  it('keep the settings of each other', () => {
    const node = new SingleNode();
    const changes = [{ isPaused: true }, { maxAttempts: 9 }, { maxInFlight: 3 }];
    assert.deepEqual(together(node, ...changes.map((rules) => ({ type: 'define', rules }))), [
      'defined',
      'defined',
      'defined',
    ]);
    assert.partialDeepStrictEqual(node.queues.state('jobs').rules, Object.assign({}, ...changes));
  });

  it('do not cancel a replay', () => {
    const node = nodeWithSettledJob();
    const replays = [0, node.now.wallMs].map((fromMs) => ({ type: 'replay', fromMs }));
    assert.deepEqual([together(node, ...replays), node.lease(10).length], [['replayed', 'replayed'], 1]);
  });

  it('start a new group after a removal', () => {
    const node = nodeWithSettledJob();
    assert.deepEqual(together(node, { type: 'remove' }, { type: 'define', rules: {} }), ['removed', 'defined']);
    assert.equal(node.lease(10).length, 1);
  });

  it('share a flush if they change nothing, as when many workers start', () => {
    const node = new SingleNode();
    node.define({ maxAttempts: 9 });
    const define = () => ({ type: 'define', ticket: node.nextTicket(), group: 'jobs', rules: { maxAttempts: 9 } });
    const effects = [define(), define()].flatMap((event) => node.queues.step(event, node.now));
    assert.deepEqual(
      effects.map(({ type }) => type),
      ['write', 'write'],
    );
  });
});

it('a definition that is confirmed after a long time does not end the leases of later workers', () => {
  const node = new SingleNode();
  node.define({});
  const define = { type: 'define', ticket: node.nextTicket(), group: 'jobs', rules: {} } as const;
  const write = node.queues.step(define, node.now);
  // The group is removed from memory meanwhile, because it has no workers.
  node.wait(61_000);
  node.carryOut(write);
  node.wait(50_000);
  node.publish({});
  const [delivery] = node.lease();
  node.wait(20_000);
  assert.equal(node.settle(delivery), 'settled');
});

it('a definition that skips old messages leaves workers their jobs', () => {
  const node = new SingleNode();
  node.publish({});
  const [delivery] = node.lease();
  assert.equal(node.define({}, { skipBeforeMs: node.now.wallMs - 3_600_000 }), 'defined');
  assert.deepEqual([node.lease(), node.settle(delivery)], [[], 'settled']);
});

it('a worker that asks during a change of the topics does not settle messages of the new ones', () => {
  const node = new SingleNode();
  node.publish({ topic: 'new' }, { onlyGroup: 'others' });
  together(node, { type: 'define', rules: { topics: ['new'] } }, { type: 'lease', count: 1, timeoutMs: 0 });
  assert.equal(node.lease(10).length, 1);
});
