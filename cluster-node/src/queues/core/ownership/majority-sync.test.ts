import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SingleNode } from '../queues.fixture.ts';
import { MajoritySync } from './majority-sync.ts';

const job = { origin: 'b', seq: 4 };
const vote = (requestId, sizes, isRecovering = false) => ({
  requestId,
  agreed: [],
  vector: new Map(Object.entries(sizes)),
  isRecovering,
});

function owner(voters = ['a', 'b', 'c']) {
  const applied = new Map([['b', 5]]);
  return { applied, sync: new MajoritySync(voters, applied) };
}

test('a job waits until the owner has what a majority had after the job arrived', () => {
  const { applied, sync } = owner();
  assert.deepEqual([sync.hasPredecessorsOf(job), sync.needsVotes], [false, true]);
  sync.asked(7);
  assert.equal(sync.needsVotes, false);
  sync.report('c', vote(7, { c: 2 }));
  assert.deepEqual([sync.review(), sync.hasPredecessorsOf(job)], [false, false]);
  // Later reports must not move the goal, or a steady flow of messages would halt the group.
  sync.report('c', vote(8, { c: 9 }));
  applied.set('c', 2).set('b', 6);
  assert.deepEqual([sync.review(), sync.hasPredecessorsOf(job), sync.needsVotes], [true, true, false]);
  assert.equal(sync.hasPredecessorsOf({ origin: 'b', seq: 5 }), false);
});

test('no vote counts that is older than the job, or from a voter without its data, or from another node', () => {
  const { sync } = owner();
  sync.asked(7);
  sync.report('b', vote(6, {}));
  sync.report('c', vote(7, {}, true));
  sync.report('d', vote(7, {}));
  assert.equal(sync.review(), false);
});

test('of five voters, two others have to report', () => {
  const { sync } = owner(['a', 'b', 'c', 'd', 'e']);
  sync.asked(1);
  sync.report('b', vote(1, {}));
  assert.equal(sync.review(), false);
  sync.report('e', vote(2, {}));
  assert.equal(sync.review(), true);
});

test('with two voters, the owner needs no votes to deliver a job', () => {
  const { sync } = owner(['a', 'b']);
  assert.deepEqual([sync.hasPredecessorsOf(job), sync.needsVotes], [true, false]);
});

/** The owner of an ordered group with three voters. One other voter agrees to everything, and copies at once. */
class OwnerOfThree {
  node = new SingleNode(1_000, ['node-1', 'node-2', 'node-3']);
  /** The sizes of the logs of which the other voter has more than the owner. */
  ahead = new Map();
  #requests = [];

  constructor() {
    const { node } = this;
    const carryOut = node.carryOut.bind(node);
    node.carryOut = (effects) => {
      for (const effect of effects) if (effect.type === 'ask') this.#requests.push(effect.request);
      carryOut(effects);
    };
    node.step({ type: 'nodes', available: ['node-1', 'node-2', 'node-3'], owners: ['node-1'] });
    this.wait(5_000);
    node.lease();
    this.wait(5_000);
    node.define({ isOrdered: true });
    this.wait(100);
    assert.equal(node.queues.state('jobs').rules.isOrdered, true);
    node.wait(1);
  }

  /** Time passes, and the other voter responds. */
  wait(forMs) {
    for (let ms = 0; ms < forMs; ms += 5) {
      this.node.wait(5);
      for (const { requestId, claims } of this.#requests.splice(0)) {
        const vector = new Map([...this.node.disk.vector(), ...this.ahead]);
        const response = { requestId, agreed: claims.map(({ slot }) => slot), vector, isRecovering: false };
        this.node.step({ type: 'vote-response', from: 'node-2', response });
      }
      this.node.step({ type: 'held', voter: 'node-2', size: this.node.disk.size('a') });
    }
  }

  /** Receives one job for each key, with ascending clock values. */
  receive(origin, hlc, keys = ['ada']) {
    const job = { kind: 'message', topic: 'jobs', priority: 1, deliverAtMs: 0 };
    this.node.receive(
      origin,
      keys.map((key, i) => ({ ...job, key, hlc: hlc + BigInt(i) })),
    );
  }

  /** Returns a function that tells the logs of the jobs in the response, if there is one yet. */
  lease(timeoutMs) {
    const ticket = this.node.nextTicket();
    this.node.step({ type: 'lease', ticket, group: 'jobs', count: 2, timeoutMs });
    return () => this.node.response(ticket)?.deliveries.map(({ origin }) => origin);
  }
}

for (const [what, keys] of [
  ['one job', ['ada']],
  ['more jobs than fit into memory', ['ada', ...Array.from({ length: 3_500 }, (_, i) => `key ${i}`)]],
  ['more jobs of one key than fit into memory', Array(3_500).fill('ada')],
]) {
  test(`an ordered group starts with a job that only another voter had, although ${what} came first`, () => {
    const owner = new OwnerOfThree();
    const delivered = owner.lease(10_000);
    owner.ahead.set('b', 1);
    owner.receive('c', 2n, keys);
    owner.wait(100);
    assert.equal(delivered(), undefined);
    owner.receive('b', 1n);
    // This is far less than the time until the next regular request for votes.
    owner.wait(30);
    assert.equal(delivered()[0], 'b');
  });
}

test('a worker that does not wait still gets an ordered job that has just arrived', () => {
  const owner = new OwnerOfThree();
  owner.receive('c', 1n);
  const delivered = owner.lease(0);
  owner.wait(30);
  assert.deepEqual(delivered(), ['c']);
});

test('a worker that does not wait gets its response even if the predecessors never arrive', () => {
  const owner = new OwnerOfThree();
  owner.ahead.set('b', 1);
  owner.receive('c', 2n);
  const delivered = owner.lease(0);
  owner.wait(1_100);
  assert.deepEqual(delivered(), []);
});
