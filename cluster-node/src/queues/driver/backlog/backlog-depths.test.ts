import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import { BacklogDepths } from './backlog-depths.ts';

test('the count of a long backlog is reused for a while, but not once it is short or replayed', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  for (let i = 0; i < 100; i++) await log.commit([origin.segment(Array(200).fill({ topic: 'jobs' }))]);
  const clock = new ManualClock(0);
  const depths = new BacklogDepths(log.flushed, clock);
  const state = new GroupState('jobs');
  const first = (count) => [{ origin: origin.id, ranges: [[0, count]] }];
  const depthAfterSettling = async (count) => {
    state.apply({ kind: 'settle', group: 'jobs', replay: state.replay, settled: first(count) });
    return (await depths.of(state)).depth;
  };
  assert.equal((await depths.of(state)).depth, 20_000);
  assert.equal(await depthAfterSettling(1_000), 20_000);
  clock.advance(2_000);
  assert.equal(await depthAfterSettling(2_000), 18_000);
  for (const record of state.replayRecords({ epoch: 1, counter: 1 }, first(500))) state.apply(record);
  assert.equal((await depths.of(state)).depth, 18_500);
  assert.equal(await depthAfterSettling(19_000), 1_000);
});

test('messages that the filter of a group skips are not counted, also in a long backlog', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const depths = new BacklogDepths(log.flushed, new ManualClock(0));
  const state = new GroupState('jobs');
  const rules = { ...state.usualRules, filter: { key: 'wanted' } };
  state.apply({ kind: 'define', group: 'jobs', token: { epoch: 1, counter: 1 }, rules });
  const skipped = Array(200).fill({ topic: 'jobs', key: 'other' });
  await log.commit([origin.segment(skipped)]);
  assert.deepEqual(await depths.of(state), { depth: 0, oldestMs: null });
  for (let i = 0; i < 4; i++) await log.commit([origin.segment(skipped)]);
  await log.commit([origin.segment([{ topic: 'jobs', key: 'wanted' }])]);
  const { depth, oldestMs } = await depths.of(state);
  assert.deepEqual([depth, typeof oldestMs], [1, 'number']);
});
