import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { record } from '../../replication/core/members/member.fixture.ts';
import { Voters } from './voters.ts';

const vote = { requestId: 0, agreed: [], vector: new Map(), isRecovering: false, doubts: [] };

/** The voters as `node-1` sees them. The other one responds with `response`. */
function votersWith(response, names = ['node-1', 'node-2']) {
  const other = { member: record(2), questions: 0 };
  let timeMs = 0;
  const voters = new Voters({
    name: 'node-1',
    voters: names,
    members: () => [record(1), other.member],
    isRecovering: () => false,
    canWrite: () => true,
    isUsed: () => false,
    clock: { monotonicMs: () => timeMs },
    ask: async () => {
      other.questions++;
      return response;
    },
    onResponse: () => {},
  });
  const availableAt = async (nowMs) => {
    timeMs = nowMs;
    voters.available();
    await turn();
    return voters.available();
  };
  return { voters, other, availableAt };
}

test('voters are available immediately after the start of this node, and after their own', async () => {
  const { other, availableAt } = votersWith(vote);
  assert.deepEqual(await availableAt(500), ['node-1', 'node-2']);
  other.member = record(2, { bootEpoch: 2_000 });
  assert.deepEqual(await availableAt(700), ['node-1', 'node-2']);
});

test('a voter whose release has no work queues is asked only every ten seconds', async () => {
  const { other, availableAt } = votersWith(undefined);
  for (const nowMs of [500, 700, 10_400, 10_500, 10_700]) assert.deepEqual(await availableAt(nowMs), ['node-1']);
  assert.equal(other.questions, 2);
});

test('a node that is no voter any more says so to those that still have the old list', () => {
  assert.deepEqual(votersWith(vote, ['node-2']).voters.doubts(), ['node-1']);
});

test('a voter that gets votes, but no gossip from a majority, tells the others to take its groups', async () => {
  const { voters, other, availableAt } = votersWith(vote);
  await availableAt(500);
  const doubtsWhile = (state) => {
    other.member = record(2, { state });
    return voters.doubts();
  };
  assert.deepEqual(['suspect', 'dead', 'alive'].map(doubtsWhile), [[], ['node-1'], []]);
});
