import assert from 'node:assert/strict';
import { test } from 'node:test';
import { packHlc } from '@grapevine/shared/log/hlc.ts';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { SingleNode } from '../queues.fixture.ts';
import { noReplay } from '../records/records.ts';

const group = 'jobs';

/** One group whose jobs have copies in the logs `b`, `c` and `d`, with what its callers have seen of each job. */
class Scene {
  node = new SingleNode(8);
  jobs = [];
  /** Deliveries that workers have. */
  running = [];
  /** For each log, the copies that have not arrived yet, in its order. */
  #late = { b: [], c: [], d: [] };
  #clock = 0n;
  #random;

  constructor(seed) {
    this.#random = new SeededRandom(seed);
    this.node.define({ isOrdered: seed % 3 === 0, keepsResults: true, maxAttempts: 3 });
  }

  pick(items) {
    return items[this.#random.below(items.length)];
  }

  /** Stores a job in up to three logs. Any of them can have the first copy. */
  add() {
    const job = { name: `job ${this.jobs.length}`, positions: [], deliveredAs: new Set(), ending: undefined };
    this.jobs.push(job);
    const message = { kind: 'message', topic: group, idempotencyKey: job.name, key: this.pick(['x', 'y', undefined]) };
    const priority = this.pick([0, 1, 1]);
    for (const origin of this.pick(['b', 'c', 'bc', 'cb', 'cb', 'dcb', 'cdb', 'bdc'])) {
      this.#late[origin].push({ job, entry: { ...message, id: 0, hlc: ++this.#clock, priority, deliverAtMs: 0 } });
    }
  }

  arrive(origin, count = 1) {
    for (const { job, entry } of this.#late[origin].splice(0, count)) {
      job.positions.push({ origin, seq: this.node.disk.size(origin), hlc: entry.hlc, keepsResult: true });
      this.node.receive(origin, [entry]);
    }
  }

  lease() {
    for (const delivery of this.node.lease(this.pick([1, 3]))) {
      const job = this.jobAt(delivery);
      assert.equal(job.ending, undefined, `${job.name} is delivered after its end`);
      assert.ok(!this.running.some((other) => this.jobAt(other) === job), `two workers have ${job.name}`);
      job.deliveredAs.add(delivery.origin);
      assert.equal(job.deliveredAs.size, 1, `workers get ${job.name} under two ids`);
      this.running.push(delivery);
    }
  }

  report(kind = this.pick(['done', 'done', 'retry', 'reject', 'release'])) {
    const [delivery] = this.running.splice(this.#random.below(this.running.length || 1), 1);
    if (delivery === undefined) return;
    const job = this.jobAt(delivery);
    const result = this.node.settle(delivery, { kind, result: `"${job.name}"`, reason: 'no', delayMs: 0 });
    if (job.ending === 'cancelled') return;
    assert.equal(result, 'settled', `the worker of ${job.name} is told that it is late`);
    if (kind === 'done') job.ending = 'done';
    else if (kind === 'reject' || (kind === 'retry' && delivery.attempt === 3)) job.ending = 'dead';
    // The worker has not started, so it has seen nothing.
    else if (kind === 'release' && delivery.attempt === 1) job.deliveredAs.clear();
  }

  cancel() {
    const job = this.pick(this.jobs.filter(({ positions }) => positions.length > 0));
    if (job === undefined) return;
    const request = () => ({
      type: 'cancel-job',
      ticket: this.node.nextTicket(),
      group,
      position: this.pick(job.positions),
    });
    // A copy that is only being settled makes the caller try again.
    const responses = [this.node.request(request()), this.node.request(request())];
    assert.ok(responses.some(({ type }) => type === 'job-cancelled'));
    job.ending ??= 'cancelled';
  }

  expire() {
    const job = this.pick(this.jobs.filter(({ positions }) => positions.length > 0));
    if (job === undefined || this.running.some((delivery) => this.jobAt(delivery) === job)) return;
    this.node.request({ type: 'expire', ticket: this.node.nextTicket(), group, positions: job.positions });
    job.ending ??= 'dead';
  }

  /** Workers extend their leases first: see the limit in decision 96. */
  restart() {
    this.node.request({ type: 'extend', ticket: this.node.nextTicket(), group, receipts: this.running });
    this.node.disk.erase((record) => this.node.queues.known.isObsolete(record));
    this.node.restart();
    this.node.request({ type: 'extend', ticket: this.node.nextTicket(), group, receipts: this.running });
  }

  /** Reads the state of a job by each of its ids. */
  statesOf({ positions }) {
    const copies = positions.toSorted((a, b) => Number(a.hlc - b.hlc));
    const jobs = copies.map((position) => ({ ...position, copies }));
    return this.node.request({ type: 'read-jobs', ticket: this.node.nextTicket(), group, jobs }).states;
  }

  jobAt({ origin, seq }) {
    return this.jobs.find(({ positions }) =>
      positions.some((position) => position.origin === origin && position.seq === seq),
    );
  }
}

function play(seed) {
  const scene = new Scene(seed);
  const steps = [
    ...Array(3).fill(() => scene.add()),
    ...Array(3).fill(() => scene.arrive('b')),
    ...Array(3).fill(() => scene.lease()),
    ...Array(3).fill(() => scene.report()),
    () => scene.arrive(scene.pick('ccd'), scene.pick([1, 5])),
    () => scene[scene.pick(['cancel', 'expire', 'restart'])](),
  ];
  for (let i = 0; i < 80; i++) scene.pick(steps)();
  for (const origin of 'bcd') scene.arrive(origin, Infinity);
  for (let round = 0; round < 3 * scene.jobs.length + 3; round++) {
    while (scene.running.length > 0) scene.report('done');
    scene.node.wait(1_000);
    scene.lease();
  }
  return scene;
}

test('whenever the copies of a job arrive, it runs to one end, under one id, with one result', () => {
  for (let seed = 1; seed <= 150; seed++) {
    const scene = play(seed);
    const state = scene.node.queues.state(group);
    for (const job of scene.jobs) {
      const what = `seed ${seed}, ${job.name}`;
      assert.notEqual(job.ending, undefined, `${what} has not run`);
      for (const { state, value } of scene.statesOf(job)) {
        assert.deepEqual([state, value], [job.ending, job.ending === 'done' ? `"${job.name}"` : undefined], what);
      }
      const letters = scene.node.deadLetters.filter((letter) => scene.jobAt(letter) === job);
      assert.equal(letters.length, Number(job.ending === 'dead'), `${what}: dead letters`);
      assert.ok(state.isSettled(job.positions.toSorted((a, b) => Number(a.hlc - b.hlc))[0]), `${what} still counts`);
    }
  }
});

const copy = (hlc, more = {}) => ({ kind: 'message', topic: group, hlc, priority: 1, deliverAtMs: 0, ...more });

test('a hidden copy that a settlement of release 0.7.0 has covered does not end its job', () => {
  const node = new SingleNode();
  node.receive('c', [copy(1n, { idempotencyKey: 'k' })]);
  node.receive('b', [copy(2n, { idempotencyKey: 'k' }), copy(3n)]);
  const settled = [{ origin: 'b', ranges: [[0, 2]] }];
  node.append([{ kind: 'record', record: { kind: 'settle', group, replay: noReplay, settled } }]);
  node.restart();
  assert.deepEqual(
    node.lease(5).map(({ origin, seq }) => [origin, seq]),
    [['c', 0]],
  );
});

test('a replay delivers a job with two copies once, under the id that it had', () => {
  const node = new SingleNode();
  node.receive('b', [copy(2n, { idempotencyKey: 'k' }), copy(3n)]);
  for (const delivery of node.lease(2)) node.settle(delivery);
  node.receive('c', [copy(1n, { idempotencyKey: 'k' })]);
  assert.deepEqual(node.lease(), []);
  node.replay(0);
  const [job, next, ...more] = node.lease(5);
  assert.deepEqual([job.origin, job.seq, next.seq, more], ['b', 0, 1, []]);
  // The range of the next job must not settle the hidden copy before it.
  node.settle(next);
  node.settle(job, { kind: 'release' });
  node.restart();
  assert.deepEqual(
    node.lease(5).map(({ origin, seq }) => [origin, seq]),
    [['b', 0]],
  );
});

for (const [why, skipped] of [
  ['was meant for another group', { onlyGroup: 'billing' }],
  ['its filter leaves out', { author: 'bob' }],
]) {
  test(`a job runs although the group has skipped a copy of it that ${why}`, () => {
    const node = new SingleNode();
    node.define({ filter: { author: 'ada' } });
    node.receive('b', [copy(2n, { idempotencyKey: 'k', author: 'ada', ...skipped })]);
    assert.deepEqual(node.lease(), []);
    node.receive('c', [copy(1n, { idempotencyKey: 'k', author: 'ada' })]);
    assert.equal(node.lease()[0]?.origin, 'c');
  });
}

test('the record of finished jobs leaves out the hidden copies of each log, and covers other topics', () => {
  const node = new SingleNode();
  const other = (hlc) => copy(hlc, { topic: 'news' });
  node.receive('d', [copy(1n, { idempotencyKey: 'k', priority: 2 }), copy(2n, { idempotencyKey: 'l', priority: 2 })]);
  node.receive('b', [other(3n), copy(4n, { idempotencyKey: 'k' }), other(5n), copy(6n)]);
  node.receive('c', [copy(7n, { idempotencyKey: 'l' }), other(8n), other(9n), copy(10n)]);
  const settlements = node.lease(2).map((receipt) => ({ receipt, outcome: { kind: 'done' } }));
  node.request({ type: 'settle', ticket: node.nextTicket(), group, settlements });
  const summary = node.queues.state(group).summary();
  assert.deepEqual(summary.find(({ kind }) => kind === 'finish').finished, [
    { origin: 'b', ranges: [[2, 4]] },
    { origin: 'c', ranges: [[1, 4]] },
  ]);
});

/** A worker has the later copy of a job, at `b` 0. `receiveFirst` brings the first copy while another worker waits. */
function nodeWithLaterCopyLeased() {
  const node = new SingleNode();
  node.receive('b', [copy(2n, { idempotencyKey: 'k' })]);
  const [receipt] = node.lease();
  const receiveFirst = () => {
    node.receive('c', [copy(1n, { idempotencyKey: 'k' })]);
    assert.deepEqual(node.lease(), []);
  };
  return {
    node,
    receipt,
    receiveFirst,
    isFirstSettled: () => node.queues.state(group).isSettled({ origin: 'c', seq: 0 }),
  };
}

test('one write settles a job and its copies', () => {
  const { node, receipt, receiveFirst, isFirstSettled } = nodeWithLaterCopyLeased();
  receiveFirst();
  node.settle(receipt);
  assert.equal(isFirstSettled(), true);
});

test('a copy that arrives while the settlement of its job is being written is settled too', () => {
  const { node, receipt, receiveFirst, isFirstSettled } = nodeWithLaterCopyLeased();
  const settlements = [{ receipt, outcome: { kind: 'done' } }];
  const unwritten = node.queues.step({ type: 'settle', ticket: node.nextTicket(), group, settlements }, node.now);
  receiveFirst();
  node.carryOut(unwritten);
  assert.deepEqual([node.lease(), isFirstSettled()], [[], true]);
});

test('the next owner knows which copy a worker has got, if its predecessor had both', () => {
  const { node, receipt, receiveFirst } = nodeWithLaterCopyLeased();
  receiveFirst();
  node.settle(receipt, { kind: 'release' });
  const [next] = node.lease();
  node.restart();
  assert.deepEqual([next.origin, node.lease(), node.settle(next)], ['b', [], 'settled']);
});

/** Ways in which a hidden copy at `b` 0 is unsettled and has begun, while the first copy at `c` 0 is settled. */
const strandings = {
  'a replay from a time between the copies'(node) {
    node.settle(node.lease()[0]);
    node.receive('c', [copy(packHlc(1_000, 0), { idempotencyKey: 'k' })]);
    node.lease();
    node.replay(1_500);
  },
  'an owner of release 0.7.0 that has run the first copy'(node) {
    node.settle(node.lease()[0], { kind: 'retry', reason: 'no', delayMs: 0 });
    node.receive('c', [copy(packHlc(1_000, 0), { idempotencyKey: 'k' })]);
    const settled = [{ origin: 'c', ranges: [[0, 1]] }];
    node.append([{ kind: 'record', record: { kind: 'settle', group, replay: noReplay, settled } }]);
    node.restart();
  },
};

for (const [cause, strand] of Object.entries(strandings)) {
  function nodeWithStrandedCopy() {
    const node = new SingleNode();
    node.receive('b', [copy(packHlc(2_000, 0), { idempotencyKey: 'k' })]);
    strand(node);
    return node;
  }
  const [first, hidden] = ['c', 'b'].map((origin) => ({ origin, seq: 0 }));

  test(`after ${cause}, a job is done and does not expire to the dead letters`, () => {
    const node = nodeWithStrandedCopy();
    const jobs = [{ ...hidden, copies: [first, hidden] }];
    const { states } = node.request({ type: 'read-jobs', ticket: node.nextTicket(), group, jobs });
    node.request({ type: 'expire', ticket: node.nextTicket(), group, positions: [hidden] });
    assert.deepEqual([states[0].state, node.deadLetters], ['done', []]);
  });

  test(`after ${cause}, the next settlement covers the hidden copy`, () => {
    const node = nodeWithStrandedCopy();
    node.receive('b', [copy(packHlc(3_000, 0))]);
    node.settle(node.lease()[0]);
    assert.equal(node.queues.state(group).floor().get('b'), 2);
  });
}
