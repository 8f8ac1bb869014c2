import { actKind } from '../../acts/act-kind.ts';
import { milliseconds, nodeIndex } from '../../plan/plan.ts';
import type { SimNode } from '../../sim-node.ts';
import type { World } from '../../world.ts';

/** A node starts with an empty disk: a mistake of the bad member, or the planned replacement of a sound one. */
export const emptyDisk = actKind({
  kind: 'empty-disk',
  weight: 1,
  shape: { node: nodeIndex },
  draw: ({ node }) => ({ node: node() }),
  perform(world, { node }) {
    world.withNode(node, (emptied) => {
      if (!changeDisk(world, emptied, () => emptied.loseData())) return;
      world.situations.reached(node === world.settings.badMember ? 'empty disk' : 'sound member replaced');
    });
  },
});

/** The bad member's data folder is copied now, and replaced by that copy after `ageMs`. */
export const oldBackup = actKind({
  kind: 'old-backup',
  weight: 1,
  shape: { ageMs: milliseconds },
  draw: ({ between }) => ({ ageMs: between(2_000, 16_000) }),
  perform(world, { ageMs }) {
    world.withBadMember((node) => {
      // Before its first start, a node has no folder.
      if (!node.running) return;
      const restore = node.copyFolder();
      world.unlessHealed(ageMs, () => {
        if (changeDisk(world, node, restore)) world.situations.reached('old backup');
      });
    });
  },
});

/** Returns false and does nothing if the node is down, or there was no rest since the last change of a disk. */
function changeDisk(world: World, node: SimNode, change: () => void): boolean {
  const { ledger } = world;
  if (!node.running || ledger?.rest.isOver !== true) return false;
  ledger.look();
  node.crash(false);
  change();
  world.checker.diskFailed(node);
  ledger.diskChanged(node);
  node.start();
  return true;
}
