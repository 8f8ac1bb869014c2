import assert from 'node:assert/strict';
import { test } from 'node:test';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { OriginLog } from '@grapevine/test/fixtures/nodes/origin-log.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { sharedRules } from '../../store/erasure-notes/shared-rules.ts';
import { unconfirmedEntries, unverifiedEntries } from '../../store/erasure-notes/unconfirmed-entries.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { Members } from './members.ts';

test('hash-only entries are checked when the time goes back, even if a member is listed before it tells its time', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  await log.maintain((batch) => unconfirmedEntries.take(batch));
  const clock = new ManualClock();
  const [self, other] = ['self', 'other'].map((name) => ({ name, origin: new OriginLog(name).id }));
  const others = [];
  const membership = { self, records: () => [self, ...others], reachable: () => others, forgotten: () => [] };
  let peer: object | undefined;
  const members = new Members({
    settings: { retention: [], voters: [] },
    forgetAfterMs: 3_600_000,
    store: log,
    views: log.views,
    replica: { membership, hasJoined: true },
    clock,
    peerNamed: () => peer,
  });
  await members.watch();
  others.push(other);
  await members.watch();
  assert.deepEqual([members.clock.wallMs(), unconfirmedEntries.hasNew(log.flushed)], [0, false]);
  peer = { statusPoll: async () => ({ wallMs: clock.wallMs() - 3_600_000, state: 'refused' }) };
  await members.watch();
  assert.equal(unconfirmedEntries.hasNew(log.flushed), true);
});

/**
 * Starts a node whose roster has one other member. That member gossips while `gossips` is set, and responds by `peer`.
 */
async function startOneOfTwo(log) {
  const clock = new ManualClock();
  const [self, member] = ['self', 'other'].map((name) => ({ name, origin: new OriginLog(name).id }));
  const other = { gossips: false, peer: undefined, lacking: new Map() };
  const reachable = () => (other.gossips ? [member] : []);
  const membership = { self, records: () => [self, member], reachable, forgotten: () => [] };
  const members = new Members({
    settings: { retention: [], voters: [] },
    forgetAfterMs: 3_600_000,
    store: log,
    views: log.views,
    replica: { membership, hasJoined: true, undeliveredBy: () => other.lacking },
    clock,
    peerNamed: () => other.peer,
  });
  const respondWith = (rules) => {
    const state = {
      token: encodeToken(new Map()),
      rules,
      settings: { retention: rules.split('/')[0] },
      members: [],
      voters: [],
    };
    Object.assign(other, { gossips: true, peer: { statusPoll: async () => ({ wallMs: clock.wallMs(), state }) } });
  };
  await members.watch();
  return { members, clock, other, respondWith };
}

test('rules that no member has confirmed count as shared only until one contradicts them', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const { members, other, respondWith } = await startOneOfTwo(log);
  assert.equal(members.hasSharedRules, true);
  assert.equal(sharedRules(log.flushed), undefined);
  respondWith('ab/never');
  await members.watch();
  assert.equal(members.hasSharedRules, false);
  other.peer = undefined;
  await members.watch();
  assert.equal(members.hasSharedRules, false);
});

test('what a node has erased by its own clock is unverified once a member is back, also after a restart', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const kinds = [unconfirmedEntries, unverifiedEntries];
  await log.maintain((batch) => kinds.map((notes) => notes.take(batch)));
  const areNoted = () => kinds.map((notes) => !notes.isEmpty(log.flushed));
  const cutOff = await startOneOfTwo(log);
  cutOff.clock.advance(3_600_000);
  await cutOff.members.watch();
  assert.deepEqual([...areNoted(), cutOff.members.isAsking], [true, false, false]);
  const { members, respondWith } = await startOneOfTwo(log);
  respondWith(members.settings.rulesDigest);
  await members.watch();
  assert.deepEqual(areNoted(), [true, true]);
  await log.maintain((batch) => unverifiedEntries.take(batch));
  await members.watch();
  assert.deepEqual(areNoted(), [true, false]);
});

test('a node to which no member responds is behind until it has copied what gossip reports', async () => {
  const { log } = await MemoryLogStore.open(nodeTreeHash);
  const { members, clock, other } = await startOneOfTwo(log);
  other.gossips = true;
  await members.watch();
  clock.advance(2_000);
  await members.watch();
  const aheadWith = (size) => {
    other.lacking = new Map(size === 0 ? [] : [[new OriginLog('other').id, size]]);
    members.reviewStart('own');
    return members.ahead;
  };
  assert.deepEqual([0, 10, 10, 0, 20].map(aheadWith), [[], ['other'], ['other'], [], []]);
});
