import assert from 'node:assert/strict';
import { test } from 'node:test';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../../network/crypto/node-tree-hash.ts';
import { MemoryLogStore } from '../../../views/memory-log-store.fixture.ts';
import { GroupState } from '../../core/groups/group-state.ts';
import { noReplay } from '../../core/records/records.ts';
import { Backlog } from '../../core/waiting/backlog.ts';
import { MessagePositions } from '../reading/message-positions.ts';
import { RecentMessages } from '../reading/recent-messages.ts';

/** A group with 12,000 usual messages, and an urgent message after them. */
async function longBacklog() {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const origin = new OriginLog('a');
  const recent = new RecentMessages(() => false);
  const publish = async (drafts) => {
    const segments = [origin.segment(drafts)];
    await log.commit(segments);
    recent.add(segments);
  };
  for (let i = 0; i < 60; i++) await publish(Array(200).fill({ topic: 'jobs' }));
  await publish([{ topic: 'jobs', headers: { 'grapevine-priority': 'high' } }]);
  let reads = 0;
  const readEntry = (...at) => {
    reads++;
    return log.views.entryInSegment(...at)?.entry;
  };
  const state = new GroupState('jobs');
  const backlog = new Backlog(state, new MessagePositions(log.flushed, readEntry, recent));
  const load = () => {
    reads = 0;
    return { loaded: backlog.load(0), reads };
  };
  return { state, backlog, publish, load };
}

test('a long backlog is searched for urgent messages in short steps, and only once', async () => {
  const { backlog, load } = await longBacklog();
  const steps = [];
  while (backlog.hasMore(0)) steps.push(load());
  assert.equal(Math.max(...steps.map(({ reads }) => reads)), 1_024);
  assert.equal(
    steps.reduce((sum, { reads }) => sum + reads, 0),
    12_001,
  );
  assert.equal(steps.at(-1).loaded.at(-1).lane, 0);
});

test('new messages come from memory again once a long backlog is done', async () => {
  const { state, backlog, publish, load } = await longBacklog();
  while (backlog.hasMore(0)) load();
  let done = 0;
  do {
    for (const message of [...backlog.messages()]) {
      const { origin, seq } = message.position;
      const settled = [{ origin, ranges: [[seq, seq + 1]] }];
      state.apply({ kind: 'settle', group: 'jobs', replay: noReplay, settled });
      backlog.remove(message);
      done++;
    }
  } while (load().loaded.length > 0);
  assert.equal(done, 12_001);
  await publish([{ topic: 'jobs' }]);
  backlog.grew();
  const { loaded, reads } = load();
  assert.deepEqual([loaded.length, reads], [1, 0]);
});
