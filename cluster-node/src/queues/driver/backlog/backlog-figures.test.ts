import assert from 'node:assert/strict';
import { beforeEach, describe, it } from 'node:test';
import { nextRunMs } from '@grapevine/shared/contracts/queues/repetition.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog, startHlc } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import { noReplay } from '../../core/records/records.ts';
import type { WaitingReason } from '../../core/waiting/waiting-reason.ts';
import { BacklogFigures } from './backlog-figures.ts';

const startMs = Number(startHlc >> 16n);
const node = 'f'.repeat(32);
const token = { epoch: 1, counter: 1 };

describe('the figures of the groups of a node', () => {
  let origin: OriginLog;
  let clock: ManualClock;
  let groups: Map<string, GroupState>;
  let reasons: Map<number, WaitingReason>;
  let figures: BacklogFigures;
  let log: MemoryLogStore['log'];
  let warnings: string[];

  beforeEach(async () => {
    warnings = [];
    ({ log } = await MemoryLogStore.open(nodeTreeHash));
    origin = new OriginLog('a');
    clock = new ManualClock(startMs);
    reasons = new Map();
    groups = new Map(['jobs', 'jobs.dead', 'elsewhere'].map((name) => [name, new GroupState(name)]));
    const topics = ['jobs', 'jobs', 'jobs', 'jobs.dead', 'elsewhere'].map((topic) => ({ topic }));
    const later = { 'grapevine-delay-ms': '60000' };
    await log.commit([origin.segment([{ topic: 'jobs', headers: later }, ...topics])]);
    const driver = {
      hasStarted: true,
      now: () => ({ wallMs: clock.wallMs(), monotonicMs: clock.monotonicMs() }),
      queues: {
        groups: () => [...groups.keys()],
        state: (group: string) => groups.get(group),
        ownerOf: (group: string) => (group === 'elsewhere' ? 'e'.repeat(32) : node),
        inFlight: () => 1,
        explain: (_group: string, { seq }: { readonly seq: number }) => reasons.get(seq),
      },
    };
    const logger = { warn: ({ err }) => warnings.push(err.message) };
    const disk = { store: log.flushed, views: log.views, reader: { nextRunMs } };
    figures = new BacklogFigures({ driver, newQueues: { names: () => [] }, origin: node, ...disk, clock, logger });
  });

  it('count the messages of its own groups, and dead letters separately', async () => {
    const settled = [{ origin: origin.id, ranges: [[1, 2]] as const }];
    groups.get('jobs')?.apply({ kind: 'settle', group: 'jobs', replay: noReplay, settled });
    await figures.count();
    const { groups: count, unsettled, deadLetters, inFlight } = figures.read();
    assert.deepEqual(
      { count, unsettled, deadLetters, inFlight },
      { count: 1, unsettled: 3, deadLetters: 1, inFlight: 1 },
    );
  });

  it('search the logs for a group that has settled everything only after a new message or a replay', async (t) => {
    const jobs = groups.get('jobs');
    const settleUpTo = (end) => {
      const settled = [{ origin: origin.id, ranges: [[0, end]] }];
      for (const [group, state] of groups) state.apply({ kind: 'settle', group, replay: noReplay, settled });
    };
    const unsettled = async () => {
      await figures.count();
      return figures.read().unsettled;
    };
    settleUpTo(6);
    assert.equal(await unsettled(), 0);
    const searches = t.mock.method(log.flushed, 'range');
    assert.deepEqual([await unsettled(), searches.mock.callCount()], [0, 0]);
    await log.commit([origin.segment([{ topic: 'jobs' }])]);
    assert.equal(await unsettled(), 1);
    settleUpTo(7);
    assert.equal(await unsettled(), 0);
    for (const record of jobs.replayRecords(token, [{ origin: origin.id, ranges: [[0, 2]] }])) jobs.apply(record);
    assert.equal(await unsettled(), 2);
  });

  it('stay as they were if the disk cannot be read, which does not end the process', async (t) => {
    await figures.count();
    t.mock.method(log.flushed, 'range', () => assert.fail('damaged'));
    clock.advance(10_000);
    figures.read();
    await until('the count has failed', () => warnings.length > 0);
    assert.deepEqual([figures.read().unsettled, warnings], [4, ['damaged']]);
  });

  it('let the node do other work while they count many small groups', async () => {
    for (let i = 0; i < 100; i++) groups.set(`group-${i}`, new GroupState(`group-${i}`));
    const first = await Promise.race([figures.count(), new Promise((resolve) => setImmediate(resolve, 'other work'))]);
    assert.equal(first, 'other work');
    await figures.count();
    assert.equal(figures.read().groups, 101);
  });

  it('tell how long a message has been waiting for a worker', async () => {
    const oldestMs = async (): Promise<number> => {
      await figures.count();
      return figures.read().oldestReadyMs;
    };
    assert.equal(await oldestMs(), 0);
    clock.advance(30_000);
    assert.equal(await oldestMs(), 30_000, 'the first message is delayed');
    clock.advance(40_000);
    assert.equal(await oldestMs(), 10_000, 'its time has come');
    reasons.set(0, { kind: 'in-flight', untilMs: 0 });
    reasons.set(1, { kind: 'no-worker' });
    assert.equal(await oldestMs(), 70_000);
    for (const seq of [1, 2, 3]) reasons.set(seq, { kind: 'in-flight', untilMs: 0 });
    assert.equal(await oldestMs(), 0, 'workers have all');
    reasons.clear();
    const rules = { topics: ['jobs'], isOrdered: false, maxAttempts: 5, maxInFlight: 10, isPaused: true };
    groups.get('jobs')?.apply({ kind: 'define', group: 'jobs', token, rules });
    assert.equal(await oldestMs(), 0, 'paused');
  });

  it('count neither a cron job before its first run as waiting, nor the job of another group', async () => {
    groups.clear();
    groups.set('rare', new GroupState('rare'));
    const inTwoMinutes = new Date(startMs + 120_000);
    const headers = [{ 'grapevine-group': 'other' }, { 'grapevine-cron': `${inTwoMinutes.getUTCMinutes()} * * * *` }];
    await log.commit([origin.segment(headers.map((one) => ({ topic: 'rare', headers: one })))]);
    await figures.count();
    clock.advance(50_000);
    await figures.count();
    assert.equal(figures.read().oldestReadyMs, 0);
    clock.advance(100_000);
    await figures.count();
    assert.equal(figures.read().oldestReadyMs, clock.wallMs() - inTwoMinutes.setUTCSeconds(0, 0));
  });

  it('count old messages from their turn on, after a replay too', async () => {
    const oldestMs = async (): Promise<number> => {
      clock.advance(600_000);
      await figures.count();
      return figures.read().oldestReadyMs;
    };
    const settle = (end: number, replay = noReplay): void =>
      groups
        .get('jobs')
        ?.apply({ kind: 'settle', group: 'jobs', replay, settled: [{ origin: origin.id, ranges: [[0, end]] }] });
    assert.equal(await oldestMs(), 0, 'the group is new');
    settle(1);
    assert.equal(await oldestMs(), 0, 'workers have taken the first one');
    assert.equal(await oldestMs(), 600_000, 'no worker takes the next one');
    settle(4);
    assert.equal(await oldestMs(), 0);
    groups
      .get('jobs')
      ?.apply({ kind: 'replay', group: 'jobs', token, positions: [{ origin: origin.id, ranges: [[0, 4]] }] });
    assert.equal(await oldestMs(), 0, 'the messages were replayed');
    assert.equal(await oldestMs(), 600_000);
  });

  it('are counted again when they are old', async () => {
    assert.equal(figures.read().unsettled, 0, 'the first reader does not wait');
    await until('they are counted', () => figures.read().unsettled === 4);
    groups.delete('jobs');
    assert.equal(figures.read().unsettled, 4);
    clock.advance(10_000);
    await until('they are counted again', () => figures.read().unsettled === 0);
  });
});
