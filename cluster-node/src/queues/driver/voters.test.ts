import assert from 'node:assert/strict';
import { test } from 'node:test';
import { setImmediate as turn } from 'node:timers/promises';
import { record } from '../../replication/core/members/member.fixture.ts';
import { Voters } from './voters.ts';

const vote = { requestId: 0, agreed: [], vector: new Map(), isRecovering: false, doubts: [] };

/** The voters as `node-1` sees them. The other voter responds with `response`. */
function votersWith(response, names = ['node-1', 'node-2'], rank = 'fit') {
  const other = { member: record(2), questions: 0 };
  let timeMs = 0;
  const voters = new Voters({
    name: 'node-1',
    voters: names,
    members: () => [record(1), other.member],
    isRecovering: () => false,
    canWrite: () => true,
    rank: () => rank,
    isUsed: () => false,
    clock: { monotonicMs: () => timeMs },
    ask: async () => {
      other.questions++;
      await other.delay;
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

test('a voter whose work queues are off is asked only every ten seconds', async () => {
  const { other, availableAt } = votersWith(undefined);
  for (const nowMs of [500, 700, 10_400, 10_500, 10_700]) assert.deepEqual(await availableAt(nowMs), ['node-1']);
  assert.equal(other.questions, 2);
});

test('a node that is no voter any more says so to those that still have the old list', () => {
  assert.deepEqual(votersWith(vote, ['node-2']).voters.assessment(), { doubts: ['node-1'] });
});

test('a voter that gets votes, but no gossip from a majority, tells the others to take its groups', async () => {
  const { voters, other, availableAt } = votersWith(vote);
  await availableAt(500);
  const doubtsWhile = (state) => {
    other.member = record(2, { state });
    return voters.assessment().doubts;
  };
  assert.deepEqual(['suspect', 'dead', 'alive'].map(doubtsWhile), [[], ['node-1'], []]);
});

test('an ineligible voter still takes part, and slots go to the voters of the best rank', async () => {
  for (const [own, other, owners] of [
    ['fit', 'last-resort', ['node-1']],
    ['unfit', 'fit', ['node-2']],
    ['unfit', 'last-resort', ['node-2']],
    ['last-resort', 'last-resort', ['node-1', 'node-2']],
    ['unfit', 'unfit', []],
  ]) {
    const response = other === 'fit' ? vote : { ...vote, rank: other };
    const { voters, availableAt } = votersWith(response, undefined, own);
    const available = await availableAt(500);
    assert.deepEqual([available, voters.owners(available)], [['node-1', 'node-2'], owners]);
  }
});

test('an ineligible voter tells its rank, and does not doubt itself', () => {
  assert.deepEqual(votersWith(vote, undefined, 'unfit').voters.assessment(), { doubts: [], rank: 'unfit' });
});

test('a voter that is too slow gets one request at a time, because each timeout costs it a connection', async () => {
  const { voters, other, availableAt } = votersWith(vote);
  const askTenTimes = async (fromMs) => {
    const before = other.questions;
    for (let i = 0; i < 10; i++) {
      voters.ask(['node-2'], { requestId: i, claims: [] });
      await availableAt(fromMs + 200 * i);
    }
    return other.questions - before;
  };
  await availableAt(0);
  const late = Promise.withResolvers();
  other.delay = late.promise;
  assert.equal(await askTenTimes(0), 10);
  const slow = Promise.withResolvers();
  other.delay = slow.promise;
  late.reject(new Error('timeout'));
  await turn();
  assert.equal(await askTenTimes(2_000), 1);
  slow.resolve();
  await turn();
  other.delay = Promise.withResolvers().promise;
  assert.equal(await askTenTimes(4_000), 10);
});

test('voters pass on that one is not eligible, for those that do not reach it', async () => {
  const names = ['node-1', 'node-2', 'node-3'];
  const witness = votersWith({ ...vote, rank: 'last-resort' }, names);
  await witness.availableAt(500);
  for (const [isReached, owners] of [
    [false, ['node-1', 'node-3']],
    [true, names],
  ]) {
    const voters = new Voters({
      name: 'node-3',
      voters: names,
      members: () => [record(1), record(2), record(3)],
      rank: () => 'fit',
      clock: { monotonicMs: () => 0 },
      async ask({ name }) {
        if (name === 'node-1') return { ...vote, ...witness.voters.assessment() };
        return isReached ? vote : Promise.reject(new Error('no response'));
      },
      onResponse: () => {},
    });
    voters.ask(names, { requestId: 0, claims: [] });
    await turn();
    assert.deepEqual(voters.owners(names), owners);
  }
});

test('what a voter has passed on counts only while it runs, because it is not asked afterwards', async () => {
  const names = ['node-1', 'node-2', 'node-3'];
  let state = 'alive';
  const voters = new Voters({
    name: 'node-3',
    voters: names,
    members: () => [record(1, { state }), record(2), record(3)],
    rank: () => 'fit',
    clock: { monotonicMs: () => 0 },
    ask: async ({ name }) =>
      name === 'node-1'
        ? { ...vote, reached: [{ name: 'node-2', rank: 'unfit' }] }
        : Promise.reject(new Error('no response')),
    onResponse: () => {},
  });
  voters.ask(names, { requestId: 0, claims: [] });
  await turn();
  assert.deepEqual(voters.owners(names), ['node-1', 'node-3']);
  for (state of ['left', 'dead']) assert.deepEqual(voters.owners(['node-2', 'node-3']), ['node-2', 'node-3']);
});

test('a survey asks for the entries only of voters that do not tell their groups', async () => {
  const vector = new Map([['log', 9]]);
  const vectorsWith = async (groups) =>
    (await votersWith({ ...vote, vector, groups }).voters.survey({ wantsGroups: true })).vectors;
  assert.deepEqual(await vectorsWith([]), [new Map()]);
  assert.deepEqual(await vectorsWith(undefined), [vector]);
});
