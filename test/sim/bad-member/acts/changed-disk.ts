import { actKind } from '../../acts/act-kind.ts';
import { milliseconds, nodeIndex } from '../../plan/plan.ts';
import type { ScriptedNode } from '../../scripted/scripted-node.ts';
import type { BadMemberWorld } from '../world.ts';

/** A node starts with an empty disk: a mistake of the bad member, or the planned replacement of a sound one. */
export const emptyDisk = actKind({
  kind: 'empty-disk',
  weight: 1,
  shape: { node: nodeIndex },
  draw: ({ node }) => ({ node: node() }),
  perform(world: BadMemberWorld, { node }) {
    world.withNode(node, (emptied) => {
      if (!changeDisk(world, emptied, () => emptied.loseData())) return;
      world.situations.reached(node === world.settings.badMember ? 'empty disk' : 'sound member replaced');
    });
  },
});

/** The bad member's data directory is copied now, and replaced by that copy after `ageMs`. */
export const oldBackup = actKind({
  kind: 'old-backup',
  weight: 1,
  shape: { ageMs: milliseconds },
  draw: ({ between }) => ({ ageMs: between(2_000, 16_000) }),
  perform(world: BadMemberWorld, { ageMs }) {
    world.withBadMember((node) => {
      // Before its first start, a node has no directory.
      if (node.running === undefined) return;
      const restore = node.copyFolder();
      world.unlessHealed(ageMs, () => {
        if (changeDisk(world, node, restore)) world.situations.reached('old backup');
      });
    });
  },
});

/** Returns false and does nothing if the node is down, or there was no rest since the last change of a disk. */
function changeDisk(world: BadMemberWorld, node: ScriptedNode, change: () => void): boolean {
  const { ledger } = world;
  if (node.running === undefined || !ledger.rest.isOver) return false;
  ledger.look();
  node.kill();
  change();
  ledger.diskChanged(node);
  node.start();
  return true;
}
