import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { type Settings, usualSettings } from './plan/plan.ts';
import { World } from './world.ts';

/**
 * So small that a pull has room for only two records beside the sender's own: a cluster of a hundred then behaves like
 * one of a thousand with 1,400 bytes.
 */
const smallDatagrams = { maxDatagramBytes: 576, oddDatagramBytes: 576 };
/** Share of all datagrams that are lost, including those to the seeds at the start. */
const loss = 0.1;

/** Does nothing: there are too many nodes to check every effect. */
class UnwatchedWorld extends World {
  override observe(): void {}

  constructor(nodes: number, changes: Partial<Settings> = {}) {
    super({ ...usualSettings, ...smallDatagrams, ...changes, seed: nodes, nodes, disk: 'light' });
    for (const node of this.nodes) node.start();
  }

  /** Rounds of gossip until `isDone`. */
  async rounds(isDone: () => boolean): Promise<number> {
    const startMs = this.nowMs();
    for (let rounds = 0; ; rounds++) {
      while (await this.step(startMs + rounds * this.settings.intervalMs));
      if (isDone()) return rounds;
      assert.ok(rounds < 1_000, 'the members did not converge');
    }
  }

  /** How many members each node considers dead. */
  dead(): number[] {
    return this.nodes.map(({ replica }) => (replica?.members() ?? []).filter(({ state }) => state === 'dead').length);
  }
}

describe('in a cluster too large for rumours, on a network that loses datagrams, all nodes soon know all others', () => {
  it('after all have started in one instant', async () => {
    const nodes = 128;
    const world = new UnwatchedWorld(nodes);
    world.network.weather = { ...world.network.weather, loss };
    const rounds = await world.rounds(() => world.checker.membersAgree());
    // Rumours alone take 120.
    assert.ok(rounds <= 2 * Math.log2(nodes), `it took ${rounds} rounds`);
  });

  it('after a partition in which each half considered the other dead', async () => {
    const nodes = 64;
    const world = new UnwatchedWorld(nodes, { deadAfterMs: 1 });
    await world.rounds(() => world.checker.membersAgree());
    const [even, odd] = [0, 1].map(
      (rest) => new Set(world.nodes.map(({ index }) => index).filter((i) => i % 2 === rest)),
    );
    assert.ok(even !== undefined && odd !== undefined);
    world.network.worsen({ from: even, to: odd, loss: 1 });
    world.network.worsen({ from: odd, to: even, loss: 1 });
    await world.rounds(() => world.dead().every((count) => count === nodes / 2));
    world.network.heal();
    world.network.weather = { ...world.network.weather, loss };
    const rounds = await world.rounds(() => world.checker.membersAgree());
    // Rumours alone take 30.
    assert.ok(rounds <= 3 * Math.log2(nodes), `it took ${rounds} rounds`);
  });
});
