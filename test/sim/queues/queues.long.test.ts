import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { times } from './queue-node.ts';
import type { SimGroup } from './queue-workers.ts';
import { QueueWorld } from './queue-world.ts';
import { runQueues } from './run-queues.ts';

describe('work queues under faults', () => {
  for (let seed = 1; seed <= 12; seed++) {
    it(`keep their promises with seed ${seed}`, () => {
      const { world, error } = runQueues(seed);
      assert.equal(error, undefined);
      assert.ok(world.checker.counts.settled > 50 && world.results.counts.shown > 50);
    });
  }

  it('may return from an unconfirmed change to a definition by which no worker was served', () => {
    assert.equal(runQueues(36).error, undefined);
  });

  it('keep the leases of an earlier owner through a replay', () => {
    assert.equal(runQueues(804).error, undefined);
  });
});

/** Restarts one node after another with another list of voters, and then calls back. */
function changeVoters(world: QueueWorld, voters: readonly string[], then: () => void, at = 0): void {
  const node = world.nodes[at];
  if (node === undefined) {
    then();
    return;
  }
  node.crash();
  node.voters = voters;
  world.schedule(50, () => {
    node.start();
    world.schedule(600, () => changeVoters(world, voters, then, at + 1));
  });
}

describe('the voters', () => {
  for (const seed of [1, 5, 7, 11, 13, 17]) {
    it(`can be replaced while the cluster runs, by adding one and then removing one, with seed ${seed}`, () => {
      let isChanged = false;
      const { world, error } = runQueues(seed, (prepared) => {
        const [first, ...others] = prepared.names();
        assert.ok(first !== undefined && others.length === prepared.voters.length);
        prepared.schedule(1_000, () =>
          changeVoters(prepared, [first, ...others], () =>
            changeVoters(prepared, others, () => {
              isChanged = true;
            }),
          ),
        );
      });
      assert.equal(error, undefined);
      assert.ok(isChanged && world.checker.counts.settled > 50);
    });
  }
});

/** Returns how long the groups of a node that stops had no owner. */
function handOver(seed: number): number {
  const group: SimGroup = { name: 'jobs', topics: ['jobs'], isOrdered: false };
  const world = new QueueWorld(seed, 3, 3);
  // Workers neither fail nor die.
  world.isCalm = true;
  const ownerNow = () => world.nodes.find((node) => node.queues?.mayDeliver('jobs', node.now().monotonicMs) === true);
  for (const node of world.nodes) node.start();
  for (let worker = 0; worker < 3; worker++) world.workers.work(group);
  world.runUntil(3_000);
  for (let id = 0; id < 1_000; id++) {
    world.schedule(id * 3, () => world.nodes[id % 3]?.publish({ id, topic: 'jobs', key: undefined, priority: 1 }, 0));
  }
  world.runUntil(4_000);
  const leaving = ownerNow();
  assert.ok(leaving !== undefined);
  leaving.isLeaving = true;
  const sinceMs = world.nowMs();
  let next = ownerNow();
  while (next === undefined || next === leaving) {
    world.runUntil(world.nowMs() + 5);
    next = ownerNow();
    assert.ok(world.nowMs() < sinceMs + 5 * times.voteMs, 'nobody took the groups over');
  }
  const forMs = world.nowMs() - sinceMs;
  world.runUntil(20_000);
  assert.equal(world.checker.unsettled('jobs', ['jobs']), 0);
  assert.equal(world.checker.counts.repeated, 0);
  return forMs;
}

describe('a node that leaves', () => {
  it('hands its groups over with hardly a pause, and no message is delivered twice', () => {
    const pausesMs = Array.from({ length: 12 }, (_, i) => handOver(i + 1));
    assert.ok(Math.max(...pausesMs) < times.voteMs / 2, `${pausesMs.join(', ')} ms`);
  });
});
