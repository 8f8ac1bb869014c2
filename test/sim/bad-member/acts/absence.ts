import { z } from 'zod';
import { actKind } from '../../acts/act-kind.ts';
import { partition } from '../../acts/partition.ts';
import { milliseconds, nodeIndex } from '../../plan/plan.ts';
import type { SimNode } from '../../sim-node.ts';
import type { World } from '../../world.ts';

/** Time between an operator's attempts to make the other nodes forget an absent one, in milliseconds. */
const forgetEveryMs = 1_000;

/** A node is down or cut off for a while. If the others are told to forget it, they prune without it. */
export const absence = actKind({
  kind: 'absence',
  weight: 1,
  shape: { node: nodeIndex, isDown: z.boolean(), isForgotten: z.boolean(), forMs: milliseconds },
  draw({ random, settings, node, between }) {
    return {
      node: random.below(2) === 0 ? (settings.badMember ?? 0) : node(),
      isDown: random.below(2) === 0,
      isForgotten: random.below(3) > 0,
      forMs: random.below(3) === 0 ? between(500, 4_000) : between(8_000, 16_000),
    };
  },
  perform(world, { node, isDown, isForgotten, forMs }) {
    world.withNode(node, (absent) => {
      if (isDown) {
        world.counts.crashes++;
        absent.crash(false);
        world.faultFor(forMs, () => absent.start());
      } else {
        partition.perform(world, { atMs: 0, kind: partition.kind, nodes: [node], direction: 'both', forMs });
      }
      if (!isForgotten || !mayForget(world, absent)) return;
      for (let afterMs = forgetEveryMs; afterMs < forMs; afterMs += forgetEveryMs) {
        world.unlessHealed(afterMs, () => forget(world, absent));
      }
    });
  },
});

/** A bad member that has forgotten every sound one is a cluster of its own, and rightly empties the archive. */
function mayForget({ archive, nodes, settings }: World, absent: SimNode): boolean {
  return archive === undefined || nodes.some((node) => node !== absent && node.index !== settings.badMember);
}

function forget(world: World, { name }: SimNode): void {
  for (const { process } of world.nodes) {
    if (process?.replica.members().find((member) => member.name === name)?.state !== 'dead') continue;
    process.step({ type: 'forget', name });
    world.situations.reached('absent member forgotten');
  }
}
