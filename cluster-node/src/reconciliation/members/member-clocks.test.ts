import assert from 'node:assert/strict';
import { test } from 'node:test';
import { ManualClock } from '@grapevine/shared/ports/clock.ts';
import { nodeTreeHash } from '../../network/crypto/node-tree-hash.ts';
import { noteUnconfirmedClock } from '../../store/erasure-notes/unconfirmed-clock.ts';
import { unconfirmedEntries, unverifiedEntries } from '../../store/erasure-notes/unconfirmed-entries.ts';
import { MemoryLogStore } from '../../views/memory-log-store.fixture.ts';
import { MemberClocks } from './member-clocks.ts';

/** Returns nodes that have confirmed each other's clocks. */
async function cluster(names, voters = names) {
  const nodes = await Array.fromAsync(names, async (name) => {
    const { log } = await MemoryLogStore.open(nodeTreeHash);
    await log.maintain((batch) => [unconfirmedEntries.take(batch), unverifiedEntries.take(batch)]);
    const clock = new ManualClock();
    const clocks = new MemberClocks({
      self: name,
      voters,
      clock,
      store: log,
      forgetAfterMs: 1e9,
      isAlone: () => false,
    });
    const pollStatuses = async ({ isCutOff = false } = {}) => {
      const others = nodes.filter((node) => node.name !== name);
      if (!isCutOff) for (const other of others) clocks.agreed.note(other.name, other.clock.wallMs());
      clocks.beginComparison()(others.map((other) => ({ name: other.name, hasToldTime: !isCutOff })));
      await clocks.earlyExpiry.review(clocks.agreed, clocks.own);
    };
    const hear = (other) => clocks.hear(other.name, other.clocks.attestedMs);
    return { name, log, clock, clocks, pollStatuses, hear };
  });
  for (const node of nodes) await node.pollStatuses();
  return nodes;
}

/** Advances only the clocks of `nodes` by 70 s. */
async function run(nodes, options) {
  for (let i = 0; i < 7; i++) {
    for (const node of nodes) node.clock.advance(10_000);
    for (const node of nodes) await node.pollStatuses(options);
  }
}

/** Returns the names of the nodes whose clocks are treated as wrong after status polls and datagrams. */
async function wrongAmong(nodes) {
  for (const node of nodes) await node.pollStatuses();
  for (const node of nodes) for (const other of nodes) if (other !== node) node.hear(other);
  for (const node of nodes) await node.pollStatuses();
  return nodes.filter(({ clocks }) => clocks.own.wrongByMs !== undefined).map(({ name }) => name);
}

const hasUnverified = ({ log }) => !unverifiedEntries.isEmpty(log.flushed);

test('one datagram reveals a pause, whatever a status poll from before it says', async () => {
  const [a, b, c] = await cluster(['a', 'b', 'c']);
  const compare = c.clocks.beginComparison();
  await run([a, b]);
  assert.equal(c.hear(a), true);
  compare(['a', 'b'].map((name) => ({ name, hasToldTime: true })));
  assert.equal(c.clocks.own.wrongByMs, -70_000);
  c.clock.jumpWall(70_000);
  assert.deepEqual(await wrongAmong([a, b, c]), []);
});

test('neither a late datagram nor one clock that is ahead contradicts a right clock', async () => {
  const [a, b, c] = await cluster(['a', 'b', 'c']);
  const lateMs = b.clocks.attestedMs;
  await run([a, b, c]);
  assert.equal(a.clocks.hear('b', lateMs), false);
  await run([c], { isCutOff: true });
  assert.equal(a.hear(c), false);
  b.clock.jumpWall(3_600_000);
  assert.equal(a.hear(b), false);
});

test('of two nodes, the one that was paused is wrong, even if it is the voter', async () => {
  const [a, b] = await cluster(['a', 'b'], ['a']);
  await run([b], { isCutOff: true });
  a.hear(b);
  assert.deepEqual(await wrongAmong([a, b]), ['a']);
});

test('of two clocks that drift apart, that of the voter counts, or else the one that is ahead', async () => {
  for (const [voters, wrong] of [
    [['a'], 'b'],
    [['b'], 'a'],
    [[], 'a'],
  ]) {
    const [a, b] = await cluster(['a', 'b'], voters);
    await run([b]);
    assert.deepEqual(await wrongAmong([a, b]), [wrong]);
  }
});

test('the clock of one other member makes no hash-only entries unverified', async () => {
  const [a, b] = await cluster(['a', 'b'], ['a']);
  await run([a, b], { isCutOff: true });
  await a.log.maintain((batch) => [noteUnconfirmedClock(batch), unconfirmedEntries.take(batch)]);
  b.clock.jumpWall(-120_000);
  assert.deepEqual(await wrongAmong([a, b]), ['b']);
  assert.deepEqual([unconfirmedEntries.hasNew(a.log.flushed), hasUnverified(a)], [false, false]);
});

test('when all clocks go back, hash-only entries have to be confirmed, but stay verified', async () => {
  const nodes = await cluster(['a', 'b', 'c']);
  for (const { clock } of nodes) clock.jumpWall(-3_600_000);
  assert.deepEqual(await wrongAmong(nodes), []);
  for (const node of nodes)
    assert.deepEqual([unconfirmedEntries.hasNew(node.log.flushed), hasUnverified(node)], [true, false]);
});

test('a node whose clocks ran fast while it was cut off marks its hash-only entries as unverified', async () => {
  const nodes = await cluster(['a', 'b', 'c']);
  await run([nodes[2]], { isCutOff: true });
  assert.deepEqual(await wrongAmong(nodes), ['c']);
  assert.deepEqual(nodes.map(hasUnverified), [false, false, true]);
});

test('hints cause one status poll every two seconds, and stop nothing', async () => {
  const [{ clock, clocks, pollStatuses }] = await cluster(['a', 'b']);
  assert.deepEqual([clocks.hint(), clocks.needsStatusPoll, clocks.own.isConfirmed], [true, true, true]);
  await pollStatuses();
  assert.deepEqual([clocks.hint(), clocks.needsStatusPoll], [false, false]);
  clock.advance(2_000);
  assert.equal(clocks.hint(), true);
});
