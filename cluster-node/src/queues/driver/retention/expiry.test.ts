import assert from 'node:assert/strict';
import { test } from 'node:test';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import { ManualClock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { Retention } from '../../../retention/retention.ts';
import { RetentionRules } from '../../../retention/rules.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { QueueDriver } from '../queue-driver.ts';
import { MessagePositions } from '../reading/message-positions.ts';
import { RecentMessages } from '../reading/recent-messages.ts';
import { StoredResults } from '../reading/stored-results.ts';
import { OwnerRequests } from '../requests/owner-requests.ts';
import { Expiry } from './expiry.ts';

const startMs = hlcMs(startHlc);
const job = { topic: 'jobs', body: 'pay', idempotencyKey: 'order-1' };

/** The only voter, with a job that one node has stored, and another node again after 10 s. */
async function ownerOfRetriedJob(t, { isFirstLate = false } = {}) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const { views, flushed: store } = log;
  const [own, first, second] = ['own', 'first', 'second'].map((name) => new OriginLog(name));
  const [original, retry] = [first.segment([job]), second.segment([job], packHlc(startMs + 10_000, 0))];
  await log.commit(isFirstLate ? [retry] : [original, retry]);
  const commit = async (checked) => {
    await log.commit([checked]);
    driver.committed([checked]);
    return checked.segment.head.size;
  };
  const append = (drafts) => commit(own.segment(drafts));
  const flushed = () => new Map(log.heads().map((head) => [head.origin, head.size]));
  const node = {
    hasJoined: () => true,
    canWrite: () => true,
    ineligibility: () => undefined,
    flushed,
    members: () => [],
    append,
  };
  const recent = new RecentMessages(() => false);
  const readCopies = (entry) => views.copiesOfEntry(entry).map((copy) => copy.entry);
  const driver = new QueueDriver({
    cpu: { isBusy: false },
    options: { name: 'node-1', origin: own.id, boot: 1, voters: ['node-1'], leaseMs: 30_000, hasLostVotes: false },
    node,
    views,
    store,
    recent,
    reader: new MessagePositions(
      store,
      (...at) => views.entryInSegment(...at)?.entry,
      recent,
      assert.ifError,
      readCopies,
    ),
    results: new StoredResults({ store, views }),
    logger: { warn: ({ err }) => assert.ifError(err) },
    clock: { ...systemClock, wallMs: () => startMs },
    random: systemRandom,
  });
  t.after(() => driver.stop());
  driver.review();
  await until('it has read the records', () => driver.hasStarted);
  const owner = new OwnerRequests({ driver, node });
  const ask = (type, more) => owner.confirmed({ type, group: 'jobs', ...more });
  await ask('define', { rules: {} });
  return {
    ask,
    receiveFirst: () => commit(original),
    count: (topic) => views.topic(topic)?.count ?? 0,
    isCopySettled: () => driver.queues.state('jobs').isSettled({ origin: second.id, seq: 0 }),
    /** Applies a rule until the first of the two messages is erased, and then until nothing is left to do. */
    async retain(rule, afterMs) {
      const [rules, work] = [new RetentionRules([{ topics: 'jobs', ...rule }]), new Expiry(driver, views)];
      const clock = new ManualClock(startMs + afterMs);
      const retention = new Retention({ rules, store: log, work, hash: nodeTreeHash, clock });
      await until('the job is erased', () => retention.slice().then(() => views.entry(first.id, 0) === undefined));
      for (let pass = 0; pass < 3; pass++) while (await retention.slice());
    },
  };
}

for (const [what, rule, afterMs, left] of [
  ['before its hidden duplicate', { maxAgeSeconds: 60 }, 65_000, 1],
  ['with its hidden duplicate', { maxAgeSeconds: 60 }, 75_000, 0],
  ['by size', { maxBytes: 0 }, 0, 0],
]) {
  test(`a retried job that is done and expires ${what} is neither due again nor a dead letter`, async (t) => {
    const node = await ownerOfRetriedJob(t);
    const { deliveries } = await node.ask('lease', { count: 2, timeoutMs: 0 });
    assert.equal(deliveries.length, 1);
    await node.ask('settle', { settlements: [{ receipt: deliveries[0], outcome: { kind: 'done' } }] });
    await node.retain(rule, afterMs);
    assert.deepEqual([node.isCopySettled(), node.count('jobs'), node.count('jobs.dead')], [true, left, 0]);
  });

  test(`a retried job that is done is no dead letter if its first copy arrives late and expires ${what}`, async (t) => {
    const node = await ownerOfRetriedJob(t, { isFirstLate: true });
    const { deliveries } = await node.ask('lease', { count: 1, timeoutMs: 0 });
    await node.ask('settle', { settlements: [{ receipt: deliveries[0], outcome: { kind: 'done' } }] });
    await node.receiveFirst();
    await node.retain(rule, afterMs);
    assert.deepEqual([node.count('jobs'), node.count('jobs.dead')], [left, 0]);
  });

  test(`a retried job that waits and expires ${what} becomes one dead letter`, async (t) => {
    const node = await ownerOfRetriedJob(t);
    await node.retain(rule, afterMs);
    assert.deepEqual([node.isCopySettled(), node.count('jobs'), node.count('jobs.dead')], [true, left, 1]);
  });
}
