/**
 * Mixes all requests at random while writes are slow or fail. The simulator covers several nodes, but no changes of a
 * group.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import { compareTokens, noReplay } from './records/records.ts';
import { SlowNode } from './slow-node.fixture.ts';

const seeds = 300;
const group = 'jobs';
const done = { kind: 'done' };
const outcomes = [done, done, { kind: 'retry', reason: 'busy' }, { kind: 'reject', reason: 'no' }, { kind: 'release' }];

/** What workers know, from their requests and the responses. Throws if a response breaks a promise. */
class Workers {
  /** Requests without a response, by ticket. */
  open = new Map();
  deliveries = [];
  /** By sequence number: the delivery that a worker has, and until when. */
  holders = new Map();
  /** Jobs that were delivered or became dead letters. */
  handled = new Set();
  #settled = new Set();
  #replay = noReplay;
  #nowMs;

  constructor(nowMs) {
    this.#nowMs = nowMs;
  }

  sent(request) {
    this.open.set(request.ticket, request);
    for (const { receipt } of request.settlements ?? []) if (this.#holds(receipt)) this.holders.delete(receipt.seq);
  }

  flushed({ records, deadLetters }) {
    for (const { seq } of deadLetters) this.handled.add(seq);
    for (const { kind, token, rules } of records) {
      if (kind === 'define' && rules.topics.length === 0) this.holders.clear();
      if (kind !== 'replay' || compareTokens(token, this.#replay) <= 0) continue;
      this.#replay = token;
      this.#settled.clear();
    }
  }

  responded({ ticket, deliveries = [], results = [], leaseMs = [] }) {
    const request = this.open.get(ticket);
    assert.ok(this.open.delete(ticket), 'a request has one response');
    for (const delivery of deliveries) this.#delivered(delivery);
    for (const [i, ms] of leaseMs.entries()) {
      const receipt = request.receipts[i];
      if (ms > 0 && this.#holds(receipt)) this.holders.set(receipt.seq, { receipt, untilMs: this.#nowMs() + ms });
    }
    for (const [i, result] of results.entries()) {
      const { receipt, outcome } = request.settlements[i];
      const isFinal = result === 'settled' && ['done', 'reject'].includes(outcome.kind);
      if (isFinal && receipt.replay === this.#replay) this.#settled.add(receipt.seq);
    }
  }

  #delivered(delivery) {
    const { seq, leaseMs } = delivery;
    assert.ok(!this.#settled.has(seq), 'a settled job is not delivered again');
    assert.ok((this.holders.get(seq)?.untilMs ?? 0) <= this.#nowMs(), 'a job has one worker at a time');
    const receipt = { ...delivery, replay: this.#replay };
    this.holders.set(seq, { receipt, untilMs: this.#nowMs() + leaseMs });
    this.deliveries.push(receipt);
    this.handled.add(seq);
  }

  #holds(receipt) {
    return this.holders.get(receipt.seq)?.receipt === receipt;
  }
}

function run(seed) {
  const random = new SeededRandom(seed);
  const pick = (items) => items[random.below(items.length)];
  const workers = new Workers(() => slow.nowMs);
  const slow = new SlowNode(random, workers);
  const { node } = slow;
  const send = (fields) => {
    const request = { group, ticket: node.nextTicket(), ...fields };
    workers.sent(request);
    node.step(request);
    return request.ticket;
  };
  const receipts = () => workers.deliveries.slice(-5).filter(() => random.below(3) === 0);
  const rules = () =>
    pick([{}, { isPaused: pick([true, false]) }, { maxInFlight: 2 }, { isOrdered: pick([true, false]) }]);
  const crash = () => {
    // Deliveries are not written down.
    workers.holders.clear();
    workers.open.clear();
    slow.restart();
  };
  const changeDisk = () => {
    slow.maxDelayMs = pick([0, 50, 2_000, 20_000, 150_000]);
    slow.failureRate = pick([0, 0, 0.3]);
  };
  const weighted = [
    [10, () => node.publish({ key: pick([undefined, 'x', 'y']), priority: random.below(3) })],
    [14, () => send({ type: 'lease', count: 1 + random.below(3), timeoutMs: pick([0, 1_000, 20_000]) })],
    [
      12,
      () => send({ type: 'settle', settlements: receipts().map((receipt) => ({ receipt, outcome: pick(outcomes) })) }),
    ],
    [5, () => send({ type: 'extend', receipts: receipts() })],
    [4, () => send({ type: 'define', rules: rules(), skipBeforeMs: pick([undefined, undefined, 1]) })],
    [1, () => send({ type: 'remove' })],
    [2, () => send({ type: 'replay', fromMs: node.now.wallMs - random.below(300_000) })],
    [2, () => send({ type: 'expire', positions: receipts() })],
    [14, () => slow.wait(random.below(3_000))],
    [2, () => slow.wait(random.below(130_000))],
    [3, changeDisk],
    [1, crash],
  ];
  const actions = weighted.flatMap(([weight, action]) => Array(weight).fill(action));
  for (let steps = 20 + random.below(130); steps > 0; steps--) {
    pick(actions)();
    slow.wait(0);
  }

  Object.assign(slow, { maxDelayMs: 0, failureRate: 0 });
  // A worker always waits. Otherwise the queue would be reloaded from disk, which would hide lost jobs.
  let waiting = 0;
  const work = (forMs) => {
    for (const untilMs = slow.nowMs + forMs; slow.nowMs < untilMs; slow.wait(10_000)) {
      if (!workers.open.has(waiting)) waiting = send({ type: 'lease', count: 100, timeoutMs: 3_600_000 });
      const settlements = workers.deliveries.splice(0).map((receipt) => ({ receipt, outcome: done }));
      if (settlements.length > 0) send({ type: 'settle', settlements });
    }
  };
  const jobs = node.disk.messages().map(({ position }) => position);
  const unsettled = () => jobs.filter((position) => !node.queues.state(group)?.isSettled(position));
  work(400_000);
  send({ type: 'define', rules: { isPaused: false, maxInFlight: 100 } });
  for (let i = 0; i === 0 || (i < 30 && unsettled().length > 0); i++) work(40_000);
  assert.deepEqual(unsettled(), [], 'all jobs are settled in the end');
  assert.ok(
    jobs.every(({ seq }) => workers.handled.has(seq)),
    'no job is settled without a delivery',
  );
  workers.open.delete(waiting);
  assert.deepEqual([[...workers.open.values()], node.queues.inFlight(group)], [[], 0], 'nothing is left');
}

test('jobs are neither lost nor delivered twice, however long their records take', () => {
  for (let seed = 1; seed <= seeds; seed++) {
    try {
      run(seed);
    } catch (cause) {
      throw new Error(`seed ${seed}`, { cause });
    }
  }
});
