import assert from 'node:assert/strict';
import { test } from 'node:test';
import { sweepSeeds } from './sweep-seeds.ts';

test('real nodes keep the promises of the manual, and one seed gives one trace', async () => {
  // A sample. The nightly run has 2,000 seeds.
  const seeds = Array.from({ length: 8 }, (_, i) => i + 1);
  const outcomes = await sweepSeeds({ seeds: [...seeds, 2], jobs: 1 });
  for (const { failure } of outcomes) assert.equal(failure, undefined, failure);
  assert.equal(new Set(outcomes.map(({ trace }) => trace)).size, seeds.length);
  assert.equal(outcomes.at(-1).trace, outcomes[1].trace);
});

test('forks lose nothing else where retention replaces messages', async () => {
  const seed = 477;
  const given = { hasRetention: true, callers: ['messages'], faults: ['fork'] };
  const [{ failure }] = await sweepSeeds({ seeds: [seed], given, jobs: 1 });
  assert.equal(failure, undefined, failure);
});

for (const [name, seed] of [
  ['a slow voter hands its slots over, although only one other voter gets its votes', 737],
  ['a node that has sent hash-only entries to all others, and then responds no more, pauses nothing', 765],
  ['a phone may miss an erasure that a lone node has pruned by mistake', 333],
  ['a voter takes over at once from a node whose quick restarts have voided its earlier claims', 452],
  ['a restored node may return an erased message that has expired, until retention reaches it', 502],
  ['a copy may stay that only a frozen node has until the erasure of its message is pruned', 688],
  ['a second repair ends a fork that the first repair has shown to its node', 908],
  ['a message whose hash a start could not read is erased once its tree is repaired', 1349],
  ['a schedule that a wrong clock has dated ahead outlasts those that are published before that date', 1685],
  ['revocations that a start could not read apply once their tree is repaired', 1858],
  ['a node whose clock was just corrected may date a message by a late report of the time', 1955],
]) {
  test(name, async () => {
    const [{ failure }] = await sweepSeeds({ seeds: [seed], jobs: 1 });
    assert.equal(failure, undefined, failure);
  });
}
