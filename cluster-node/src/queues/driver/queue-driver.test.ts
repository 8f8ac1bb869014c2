import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as eventLoopRound } from 'node:timers/promises';
import { queuesTopic } from '@grapevine/shared/log/internal-topics.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { systemRandom } from '@grapevine/shared/ports/random.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { record } from '../../replication/core/members/member.fixture.ts';
import { seqKey } from '../../store/keys.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { encodeRecord } from '../core/records/record-bytes.ts';
import { noReplay } from '../core/records/records.ts';
import { QueueDriver } from './queue-driver.ts';
import { MessagePositions } from './reading/message-positions.ts';
import { RecentMessages } from './reading/recent-messages.ts';

const job = { origin: 'a'.repeat(32), seq: 0 };

function settlement(group) {
  const settled = [{ origin: job.origin, ranges: [[0, 1]] }];
  return { topic: queuesTopic, body: encodeRecord({ kind: 'settle', group, replay: noReplay, settled })[0] };
}

/** The driver of node-1, whose disk has 2,000 records. It has begun to read them. */
async function startDriver(t, voters, others = {}) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  for (let i = 0; i < 10; i++) await log.commit([origin.segment(Array(200).fill(settlement(`group-${i}`)))]);
  const flushed = () => new Map(log.heads().map((head) => [head.origin, head.size]));
  const driver = new QueueDriver({
    cpu: { isBusy: false },
    options: { name: 'node-1', origin: origin.id, boot: 1, voters, leaseMs: 30_000, hasLostVotes: false },
    node: {
      hasJoined: () => true,
      canWrite: () => true,
      ineligibility: () => undefined,
      flushed,
      members: () => others.members ?? [],
      ...others.node,
    },
    views: log.views,
    logger: { warn() {}, error() {} },
    askVoter: others.askVoter,
    store: log.flushed,
    recent: others.recent ?? new RecentMessages(() => false),
    clock: new ManualClock(),
    random: systemRandom,
  });
  t.after(() => driver.stop());
  await others.prepare?.(log, origin);
  driver.review();
  return { log, driver, origin };
}

test('a voter votes only once it has read all records, including older ones that arrive meanwhile', async (t) => {
  const { log, driver } = await startDriver(t, ['node-1']);
  const late = [new OriginLog('b', startHlc - 10_000n).segment([settlement('late')])];
  await log.commit(late);
  driver.committed(late);
  assert.equal(driver.isAboutToVote, true);
  assert.throws(() => driver.vote({ requestId: 1, claims: [] }), { code: 'UNAVAILABLE' });
  await until('it has read the records', () => !driver.isAboutToVote);
  assert.deepEqual([...driver.vote({ requestId: 2, claims: [] }).vector.values()], [2_000, 1]);
  for (const group of ['group-0', 'group-9', 'late']) assert.ok(driver.queues.state(group)?.isSettled(job), group);
});

test('the readiness of other nodes does not wait for the records', async (t) => {
  const { driver } = await startDriver(t, ['node-2']);
  assert.deepEqual([driver.hasStarted, driver.isAboutToVote], [false, false]);
});

test('a voter that has started claims nothing before it has heard from all others, whose groups it would take', async (t) => {
  const vote = { requestId: 0, agreed: [], vector: new Map(), isRecovering: false, doubts: [] };
  const slow = Promise.withResolvers();
  const askVoter = async ({ name }) => (name === 'node-2' ? vote : slow.promise);
  const voters = ['node-1', 'node-2', 'node-3'];
  const { driver } = await startDriver(t, voters, { members: [record(2), record(3)], askVoter });
  const availableAfterReview = async () => {
    await eventLoopRound();
    driver.review();
    return driver.available;
  };
  await until('it has read the records', () => driver.hasStarted);
  assert.deepEqual([await availableAfterReview(), driver.isAboutToVote], [[], true]);
  slow.resolve(vote);
  assert.deepEqual([await availableAfterReview(), driver.isAboutToVote], [voters, false]);
});

test('a voter is not the first owner of a group while requests to it fail, even if no other voter knows', async (t) => {
  const vote = { requestId: 0, agreed: [], vector: new Map(), isRecovering: false, doubts: [] };
  let failing: string | undefined;
  const askVoter = async ({ name }) => (name === failing ? Promise.reject(new Error('refused')) : vote);
  const { driver } = await startDriver(t, ['node-1', 'node-2', 'node-3'], {
    members: [record(2), record(3)],
    askVoter,
  });
  const firstOwnersLater = async () => {
    for (let i = 0; i < 5; i++) {
      driver.clock.advance(1_000);
      driver.review();
      await eventLoopRound();
    }
    return new Set(Array.from({ length: 16 }, (_, slot) => driver.firstOwnerOf(slot)));
  };
  await until('it has read the records', () => driver.hasStarted);
  assert.ok((await firstOwnersLater()).has('node-2'));
  failing = 'node-2';
  assert.ok(!(await firstOwnersLater()).has('node-2'));
});

test('a voter that adopts a shorter branch of a forked log learns its records, and reports only what it has', async (t) => {
  const { log, driver } = await startDriver(t, ['node-1']);
  await until('it has read the records', () => !driver.isAboutToVote);
  const [rejected, adopted] = [[{}, {}, {}], [settlement('adopted')]].map((entries) =>
    new OriginLog('b').segment(entries),
  );
  driver.committed([rejected]);
  await log.commit([adopted]);
  driver.logReplaced(adopted.segment.origin, [adopted]);
  assert.deepEqual([...driver.vote({ requestId: 1, claims: [] }).vector.values()], [2_000, 1]);
  assert.ok(driver.queues.state('adopted')?.isSettled(job));
});

test('no job is skipped in a log that is shorter after a failed adoption', async (t) => {
  const recent = new RecentMessages(() => false);
  const { log, driver } = await startDriver(t, ['node-1'], { recent });
  await until('it has read the records', () => driver.hasStarted);
  const commit = async (segment) => {
    await log.commit([segment]);
    driver.committed([segment]);
  };
  const [origin, topics] = [new OriginLog('b'), ['jobs']];
  await commit(origin.segment([{}]));
  // The disk had this segment until the log was cut.
  driver.committed([new OriginLog('b').segment([{}, {}, {}])]);
  driver.logReplaced(origin.id, []);
  const reader = new MessagePositions(log.flushed, (...at) => log.views.entryInSegment(...at)?.entry, recent);
  const read = (after) => reader.read(topics, after, 100, ({ seq }) => seq);
  const { reached } = read(read(new Map()).reached);
  await commit(origin.segment([{ topic: 'jobs' }]));
  assert.equal(read(reached).positions.length, 1);
});

test('a voter that accepted messages while its records were corrupted does not take itself for a backup', async (t) => {
  const corruption = Promise.withResolvers();
  let repair: (batch) => void;
  const prepare = (log, { id }) => {
    const bytes = log.flushed.get('segments', seqKey(id, 0));
    repair = (batch) => batch.put('segments', seqKey(id, 0), bytes);
    return log.maintain((batch) => batch.delete('segments', seqKey(id, 0)));
  };
  const node = { suspect: corruption.resolve };
  const { log, driver, origin } = await startDriver(t, ['node-1', 'node-2', 'node-3'], { node, prepare });
  await corruption.promise;
  await log.commit([origin.segment([{}])]);
  await log.maintain(repair);
  const later = t.mock.method(driver.clock, 'monotonicMs', () => Number.MAX_SAFE_INTEGER);
  driver.review();
  later.mock.restore();
  await until('it has read the records', () => driver.hasStarted);
  assert.equal(driver.vote({ requestId: 1, claims: [] }).isRecovering, false);
});

test('a failed attempt and its dead letter count once, however often the disk refuses them', async (t) => {
  const append = t.mock.fn(() => Promise.reject(new Error('no room')));
  const { driver } = await startDriver(t, ['node-1'], { node: { append } });
  await until('it has read the records', () => driver.hasStarted);
  const deadLetters = [{ ...job, group: 'jobs', reason: 'no', attempts: 1 }];
  const write = { type: 'write', writeId: 1, records: [], deadLetters, kind: 'new' };
  t.mock.method(driver.queues, 'step', ({ type }) => (type === 'remove' ? [write] : []));
  const countsAfterWrite = async () => {
    void driver.request({ type: 'remove', group: 'jobs' });
    await eventLoopRound();
    return [driver.counts.failed, driver.counts.deadLetters];
  };
  assert.deepEqual(await countsAfterWrite(), [0, 0]);
  append.mock.mockImplementation(async () => 1);
  assert.deepEqual(await countsAfterWrite(), [1, 1]);
});

/** The driver of one of three voters. Publishers wait for replicas of the first 1,500 entries of its log. */
async function driverWithAwaitedJobs(t) {
  const vote = { requestId: 0, agreed: [], vector: new Map(), isRecovering: false, doubts: [] };
  const other = { held: 1_000 };
  const { driver, origin } = await startDriver(t, ['node-1', 'node-2', 'node-3'], {
    members: [record(2)],
    askVoter: async () => vote,
    node: { awaitedSize: () => 1_500, heldBy: () => other.held, endorsementOf: () => undefined },
  });
  await until('it has read the records', () => driver.hasStarted);
  /** Returns a function that tells the outcome, if there is one yet. */
  const awaitReplicasOf = (...jobs) => {
    const outcome = driver.awaitReplicasOf(jobs);
    return () => Promise.race([outcome, eventLoopRound('waiting')]);
  };
  return { driver, other, awaitReplicasOf, own: (seq) => ({ origin: origin.id, seq }) };
}

test('jobs of its own log are kept from workers until a majority has the last of them', async (t) => {
  const { driver, other, awaitReplicasOf, own } = await driverWithAwaitedJobs(t);
  const [earlier, later] = [awaitReplicasOf(own(1_000)), awaitReplicasOf(own(1_200), own(5))];
  const outcomesAt = async (held) => {
    other.held = held;
    driver.review();
    return [await earlier(), await later()];
  };
  assert.deepEqual(await outcomesAt(1_000), ['waiting', 'waiting']);
  assert.deepEqual(await outcomesAt(1_200), [true, 'waiting']);
  assert.deepEqual(await outcomesAt(1_201), [true, true]);
});

test('no job waits for copies that a majority has, whose publisher wants none, or that is of another log', async (t) => {
  const { awaitReplicasOf, own } = await driverWithAwaitedJobs(t);
  assert.equal(await awaitReplicasOf(own(999), own(1_500), { origin: job.origin, seq: 1_200 })(), true);
});

test('the wait for the copies of a job ends after two seconds', async (t) => {
  const { driver, awaitReplicasOf, own } = await driverWithAwaitedJobs(t);
  const outcome = awaitReplicasOf(own(1_000));
  driver.clock.advance(1_999);
  assert.equal(await outcome(), 'waiting');
  driver.clock.advance(1);
  assert.equal(await outcome(), false);
});
