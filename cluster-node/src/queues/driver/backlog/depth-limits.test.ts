import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { until } from '@grapevine/test/fixtures/until.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import { DepthLimits } from './depth-limits.ts';

const jobs = (count, topic = 'jobs') => Array(count).fill({ topic, author: 'ada', headers: {} });

/** A node with the group `jobs`, which has a limit, and the group `free`, which has none. */
async function nodeWith(maxDepth) {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const [origin, own] = [new OriginLog('a'), new OriginLog('own')];
  const clock = new ManualClock(0);
  const [state, free] = [new GroupState('jobs'), new GroupState('free')];
  const rules = { ...state.usualRules, maxDepth };
  state.apply({ kind: 'define', group: 'jobs', token: { epoch: 1, counter: 1 }, rules });
  const reading = (topic) => [state, free].filter(({ group }) => group === topic);
  const limits = new DepthLimits({ origin: own.id, reading, store: log.flushed, clock, onError: assert.ifError });
  const first = (count) => [{ origin: origin.id, ranges: [[0, count]] }];
  return {
    limits,
    clock,
    /** Messages reach the disk, by default from another node. */
    async store(count, { isOwn = false } = {}) {
      const segments = [(isOwn ? own : origin).segment(jobs(count))];
      await log.commit(segments);
      limits.committed(segments);
    },
    async admit(count) {
      await limits.prepare(jobs(count));
      return limits.admit(jobs(count));
    },
    settle: (count) => state.apply({ kind: 'settle', group: 'jobs', replay: state.replay, settled: first(count) }),
    replay(count) {
      for (const record of state.replayRecords({ epoch: 1, counter: 2 }, first(count))) state.apply(record);
    },
  };
}

test('counts what was stored before, what other nodes accept, and what this one is still writing', async () => {
  const node = await nodeWith(10);
  await node.store(3);
  const writing = await node.admit(2);
  await node.store(4);
  assert.deepEqual((await node.admit(3)).refused, [1, 2]);
  assert.equal(node.limits.refused, 2);
  // The write has failed. The refused request has taken no capacity either.
  writing.end();
  assert.equal((await node.admit(3)).refused, undefined);
});

test('counts messages once while their publish waits for other nodes', async () => {
  const node = await nodeWith(10);
  const waiting = await node.admit(4);
  await node.admit(2);
  await node.store(4, { isOwn: true });
  assert.deepEqual((await node.admit(5)).refused, [4]);
  waiting.end();
  assert.deepEqual((await node.admit(5)).refused, [4]);
});

test('notices settlements after a short rest, and a replay immediately', async () => {
  const node = await nodeWith(10);
  await node.store(10);
  assert.deepEqual((await node.admit(1)).refused, [0]);
  node.settle(4);
  assert.deepEqual((await node.admit(1)).refused, [0]);
  node.clock.advance(11);
  assert.deepEqual((await node.admit(5)).refused, [4]);
  node.replay(2);
  assert.deepEqual((await node.admit(3)).refused, [2]);
});

test('counts messages once that arrive during a long count', async () => {
  const node = await nodeWith(10_000);
  for (let i = 0; i < 45; i++) await node.store(200);
  const counting = node.limits.prepare(jobs(1));
  await node.store(200);
  await counting;
  // Publishes wait for a count only briefly.
  await until('the count has ended', () => node.limits.prepare(jobs(1)) === undefined);
  assert.deepEqual((await node.admit(801)).refused, [800]);
});

test('does nothing for topics without a limit, and lets no publish wait while there is room', async () => {
  const { limits, admit, clock } = await nodeWith(10);
  assert.deepEqual([limits.prepare(jobs(99, 'free')), limits.admit(jobs(99, 'free'))], [undefined, undefined]);
  await admit(1);
  clock.advance(1_000);
  assert.equal(limits.prepare(jobs(9)), undefined);
  assert.equal(limits.admit(jobs(99, 'free')).refused, undefined);
});

test('a job counts wherever it is delivered, also with the headers of a dead letter of another group', async () => {
  const node = await nodeWith(1);
  await node.store(1);
  await node.admit(1);
  const headers = { 'grapevine-group': 'other', 'grapevine-dead-group': 'other' };
  assert.deepEqual(node.limits.admit([{ ...jobs(1)[0], headers }]).refused, [0]);
});
