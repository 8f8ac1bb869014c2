import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { SingleNode } from '../queues.fixture.ts';
import { decodeRecord, encodeRecord } from '../records/record-bytes.ts';

function limited(jobs: number, perMs: number, rules = {}): SingleNode {
  const node = new SingleNode();
  assert.equal(node.define({ rateLimit: { jobs, perMs }, ...rules }), 'defined');
  node.publish(...Array.from({ length: 20 }, () => ({})));
  return node;
}

describe('a group with a rate limit', () => {
  for (const isOrdered of [false, true]) {
    it(`counts each delivery for one period, ${isOrdered ? 'with' : 'without'} order`, () => {
      const node = limited(3, 1_000, { isOrdered });
      assert.equal(node.lease(1).length, 1);
      node.wait(600);
      assert.equal(node.lease(9).length, 2);
      node.wait(399);
      assert.equal(node.lease(9).length, 0);
      node.wait(1);
      assert.equal(node.lease(9).length, 1);
      node.wait(600);
      assert.equal(node.lease(9).length, 2);
    });
  }

  it('says until when messages wait, and serves a waiting worker then', () => {
    const node = limited(1, 100);
    node.lease(1);
    const reason = node.queues.explain('jobs', node.disk.messages()[1].position, node.now);
    assert.deepEqual(reason, { kind: 'rate-limit', untilMs: node.now.wallMs + 100 });
    node.request({ type: 'lease', ticket: node.nextTicket(), group: 'jobs', count: 9, timeoutMs: 20_000 });
    node.wait(100);
    assert.equal(node.response(node.lastTicket).deliveries.length, 1);
  });

  it('keeps its count while it has no workers, and when it is defined once more', () => {
    const node = limited(2, 3_600_000);
    for (const job of node.lease(9)) node.settle(job);
    node.wait(120_000);
    node.define({ rateLimit: { jobs: 2, perMs: 3_600_000 } });
    assert.equal(node.lease(9).length, 0);
    node.define({ rateLimit: { jobs: 5, perMs: 3_600_000 } });
    assert.equal(node.lease(9).length, 3);
    node.define({ rateLimit: undefined });
    assert.equal(node.lease(9).length, 9);
  });

  it('waits out a short period under a new owner, and counts from zero for a long one', () => {
    const [short, long] = [limited(2, 10_000), limited(2, 3_600_000)];
    for (const node of [short, long]) {
      node.lease(9);
      node.restart();
    }
    assert.deepEqual([short.lease(9).length, long.lease(9).length], [0, 2]);
    short.wait(10_500);
    assert.equal(short.lease(9).length, 2);
  });

  it('is read as it was written, and so is a depth limit', () => {
    const usual = { topics: ['jobs'], isOrdered: false, maxAttempts: 5, maxInFlight: 9, isPaused: false };
    for (const added of [{ rateLimit: { jobs: 1, perMs: 2 }, maxDepth: 3 }, { maxDepth: 3 }]) {
      const record = { kind: 'define', group: 'jobs', token: { epoch: 1, counter: 1 }, rules: { ...usual, ...added } };
      assert.deepEqual(encodeRecord(record).map(decodeRecord), [record]);
    }
  });
});
