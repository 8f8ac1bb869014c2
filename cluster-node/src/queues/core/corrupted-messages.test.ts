import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from './queues.fixture.ts';

/** A node with messages, of which the first is corrupted. */
function nodeWith(...messages) {
  const node = new SingleNode();
  node.define({ maxAttempts: 1 });
  const first = node.disk.size('a');
  node.publish(...messages);
  node.disk.corrupted.add(0);
  /** Returns the index and the attempt of each delivery. */
  const lease = () => node.lease(10).map(({ seq, attempt }) => [seq - first, attempt]);
  return { node, lease, position: { origin: 'a', seq: first } };
}

describe('a corrupted message', () => {
  it('waits for its repair without delaying others or using up its attempts', () => {
    const { node, lease } = nodeWith({}, {});
    assert.equal(node.settle(node.lease(10)[0]), 'settled');
    for (let i = 0; i < 10; i++) {
      node.wait(5_000);
      assert.deepEqual(lease(), []);
    }
    node.disk.corrupted.clear();
    node.wait(5_000);
    assert.deepEqual([lease(), node.deadLetters], [[[0, 1]], []]);
  });

  it('still waits for its time after the repair', () => {
    const { node, lease } = nodeWith({ deliverAtMs: new SingleNode().now.wallMs + 60_000 });
    assert.deepEqual(lease(), []);
    node.disk.corrupted.clear();
    node.wait(59_000);
    assert.deepEqual(lease(), []);
    node.wait(1_000);
    assert.deepEqual(lease(), [[0, 1]]);
  });

  it('is delivered once after its repair, although a request for it alone could not read it', () => {
    const { node, lease, position } = nodeWith({});
    const [job] = node.request({ type: 'lease-job', ticket: node.nextTicket(), group: 'jobs', position }).deliveries;
    node.settle(job, { kind: 'unreadable' });
    node.disk.corrupted.clear();
    node.wait(5_000);
    assert.deepEqual(lease(), [[0, 1]]);
  });

  it('is settled if it turns out to be erased', () => {
    const { node, lease, position } = nodeWith({});
    assert.deepEqual(lease(), []);
    node.disk.find = () => undefined;
    node.wait(5_000);
    assert.deepEqual([lease(), node.queues.state('jobs').isSettled(position)], [[], true]);
  });

  it('is neither settled with a receipt of the previous owner, nor expired', () => {
    const { node, position } = nodeWith({ repetition: { cron: '0 8 * * *', timezone: 'UTC' } });
    assert.equal(node.settle({ ...position, token: { epoch: 0, counter: 1 }, attempt: 1 }), 'late');
    assert.equal(
      node.request({ type: 'expire', ticket: node.nextTicket(), group: 'jobs', positions: [position] }).count,
      0,
    );
    assert.equal(node.queues.state('jobs').isSettled(position), false);
  });
});

describe('a corrupted message of an ordered group', () => {
  function orderedNode() {
    const made = nodeWith({ key: 'ada' }, { key: 'ada' }, { key: 'bob' }, {});
    assert.equal(made.node.define({ isOrdered: true }), 'defined');
    const [keyless, ...others] = made.node.lease(10);
    assert.deepEqual([keyless.seq - made.position.seq, others, made.node.settle(keyless)], [3, [], 'settled']);
    return made;
  }

  it('keeps later messages with a key waiting until its own key is known', () => {
    const { node, lease, position } = orderedNode();
    const why = node.queues.explain('jobs', { ...position, seq: position.seq + 2 }, node.now);
    assert.deepEqual(why, { kind: 'repair', untilMs: node.now.wallMs + 120_000 });
    node.wait(10_000);
    assert.deepEqual(lease(), []);
    node.disk.corrupted.clear();
    node.wait(5_000);
    assert.deepEqual(lease(), [
      [0, 1],
      [2, 1],
    ]);
  });

  it('lets them pass after two minutes without a repair, even if workers ask only now and then', () => {
    const { node, lease } = orderedNode();
    node.wait(119_999);
    assert.deepEqual(lease(), []);
    node.wait(100_000);
    assert.deepEqual(lease(), [
      [1, 1],
      [2, 1],
    ]);
  });

  it('lets them pass once it is erased', () => {
    const { node, lease, position } = orderedNode();
    const { find, read } = node.disk;
    node.disk.find = (topics, at) => (at.seq === position.seq ? undefined : find.call(node.disk, topics, at));
    node.disk.read = (...args) => {
      const { positions, reached } = read.apply(node.disk, args);
      return { positions: positions.filter(({ seq }) => seq !== position.seq), reached };
    };
    node.wait(5_000);
    assert.deepEqual(lease(), [
      [1, 1],
      [2, 1],
    ]);
  });
});

describe('a corrupted message in a backlog that does not fit into memory', () => {
  const many = (message) => Array.from({ length: 3_100 }, () => message);

  /** Completes jobs until none is due, or `most` are done. Returns their indexes. */
  function work(node, first, most = Number.POSITIVE_INFINITY) {
    const done = [];
    while (done.length < most) {
      const jobs = node.leaseAll('jobs');
      if (jobs.length === 0) break;
      const settlements = jobs.map((receipt) => ({ receipt, outcome: { kind: 'done' } }));
      node.request({ type: 'settle', ticket: node.nextTicket(), group: 'jobs', settlements });
      done.push(...jobs.map(({ seq }) => seq - first));
    }
    return done;
  }

  for (const job of [{ priority: 0 }, { priority: 2 }, { deliverAtMs: 1 }]) {
    it(`is delivered after its repair, if it has ${JSON.stringify(job)}`, () => {
      const { node, position } = nodeWith(...many({}), job, ...many({}).slice(2_000));
      node.disk.corrupted.clear();
      node.disk.corrupted.add(3_100);
      node.define({ isPaused: true });
      node.leaseAll('jobs');
      node.disk.corrupted.clear();
      node.wait(5_000);
      node.define({ isPaused: false });
      assert.equal(work(node, position.seq).filter((index) => index === 3_100).length, 1);
    });
  }

  it('keeps its place among the messages of a busy key', () => {
    const { node, position } = nodeWith(...many({ key: 'ada' }));
    node.disk.corrupted.clear();
    node.define({ isOrdered: true, isPaused: true });
    node.leaseAll('jobs');
    node.define({ isPaused: false });
    node.disk.corrupted.add(1_030);
    const before = work(node, position.seq, 1_040);
    node.disk.corrupted.clear();
    node.wait(5_000);
    assert.deepEqual([before.at(-1), work(node, position.seq, 2)], [1_029, [1_030, 1_031]]);
  });
});

it('a message that cannot be read for its worker comes again later, as the same attempt', () => {
  const { node, lease } = nodeWith({});
  node.disk.corrupted.clear();
  assert.equal(node.settle(node.lease()[0], { kind: 'unreadable' }), 'settled');
  node.wait(4_999);
  assert.deepEqual(lease(), []);
  node.wait(1);
  assert.deepEqual([lease(), node.deadLetters], [[[0, 1]], []]);
});

describe('a message that cannot be read for its dead letter', () => {
  function threeJobs() {
    const { node, position } = nodeWith({}, {}, {});
    node.disk.corrupted.clear();
    const positions = [0, 1, 2].map((i) => ({ ...position, seq: position.seq + i }));
    const settled = () => positions.map((one) => node.queues.state('jobs').isSettled(one));
    const ask = (type, more) => node.request({ type, ticket: node.nextTicket(), group: 'jobs', ...more });
    return { node, positions, settled, ask };
  }

  it('does not hold up the leases that end together with its own', () => {
    const { node, settled } = threeJobs();
    node.lease(3);
    node.disk.corrupted.add(0);
    node.wait(40_000);
    assert.deepEqual(settled(), [false, true, true]);
    node.disk.corrupted.clear();
    node.wait(1_000);
    assert.deepEqual([settled(), node.deadLetters.length], [[true, true, true], 3]);
  });

  it('does not hold up the other settlements of its request, which can be repeated', () => {
    const { node, settled, ask } = threeJobs();
    const outcomes = [{ kind: 'reject', reason: 'no' }, { kind: 'done' }, { kind: 'retry', reason: 'no' }];
    const settlements = node.lease(3).map((receipt, i) => ({ receipt, outcome: outcomes[i] }));
    node.disk.corrupted.add(0);
    assert.deepEqual([ask('settle', { settlements }).why, settled()], ['store-failed', [false, true, true]]);
    node.disk.corrupted.clear();
    assert.deepEqual(ask('settle', { settlements }).results, ['settled', 'settled', 'settled']);
    assert.equal(node.deadLetters.length, 2);
  });

  it('does not keep others from expiring', () => {
    const { node, positions, settled, ask } = threeJobs();
    node.disk.archived.add(0);
    assert.deepEqual([ask('expire', { positions }).count, settled()], [2, [false, true, true]]);
    node.disk.archived.clear();
    assert.equal(ask('expire', { positions }).count, 1);
  });
});
