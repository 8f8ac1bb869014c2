import type { SignedHead } from '@grapevine/shared/log/head.ts';
import { milliseconds, nodeIndex } from '../plan/plan.ts';
import type { World } from '../world.ts';
import { actKind } from './act-kind.ts';

/** A node loses its data directory and starts as a new origin. */
export const loseData = actKind({
  kind: 'lose-data',
  weight: 0.5,
  shape: { node: nodeIndex, downMs: milliseconds },
  draw: ({ node, between }) => ({ node: node(), downMs: between(0, 3_000) }),
  perform(world, { node, downMs }) {
    world.withNode(node, (unlucky) => {
      unlucky.crash(false);
      unlucky.loseData();
      world.checker.diskFailed(unlucky);
      world.situations.reached('data directory lost');
      world.faultFor(downMs, () => unlucky.start());
    });
  },
});

/**
 * A node's data directory is replaced by an older copy, whatever the other nodes do. For `aloneMs` after its start,
 * they are down.
 */
export const restoreCopy = actKind({
  kind: 'restore-copy',
  weight: 0.5,
  silences: true,
  shape: { node: nodeIndex, ageMs: milliseconds, aloneMs: milliseconds },
  draw: ({ node, between }) => ({
    node: node(),
    ageMs: between(100, 4_000),
    aloneMs: Math.max(0, between(0, 9_000) - 3_000),
  }),
  perform(world, { node, ageMs, aloneMs }) {
    world.withNode(node, (unlucky) => {
      // Before its first start, a node has no directory.
      if (!unlucky.running) return;
      const restore = unlucky.copyFolder();
      const kept = unlucky.disk.heads();
      world.unlessHealed(ageMs, () => {
        if (!unlucky.running || world.isRestoring() || mayBeReused(world, kept)) return;
        const others = aloneMs === 0 ? [] : world.nodes.filter((other) => other !== unlucky && other.running);
        for (const stopped of [unlucky, ...others]) stopped.crash(false);
        restore();
        world.checker.diskFailed(unlucky);
        if (others.length > 0) world.situations.reached('copy started alone');
        unlucky.start();
        world.faultFor(aloneMs, () => {
          for (const other of others) other.start();
        });
      });
    });
  },
});

/** A node is restored from a snapshot of its whole disk, which it cannot notice. */
export const restoreBackup = actKind({
  kind: 'restore-backup',
  weight: 0.7,
  shape: { node: nodeIndex, ageMs: milliseconds, downMs: milliseconds },
  draw({ node, settings, between }) {
    // A single node has no peer from which to learn what it has forgotten.
    return settings.nodes < 2 ? undefined : { node: node(), ageMs: between(100, 4_000), downMs: between(0, 1_000) };
  },
  perform(world, { node, ageMs, downMs }) {
    world.withNode(node, (unlucky) => {
      const restore = unlucky.disk.backUp();
      const kept = unlucky.disk.heads();
      const { origin } = unlucky.signer;
      world.unlessHealed(ageMs, () => {
        // If the data directory was lost since, its backup would bring back another origin.
        if (unlucky.signer.origin !== origin) return;
        if (mayBeReused(world, kept)) return;
        // As the manual says: one node at a time, while it can reach the others. Otherwise it may reuse sequence
        // numbers.
        if (!world.isCalmExcept(unlucky)) return;
        unlucky.crash(false);
        restore();
        world.restored(unlucky);
        world.checker.diskFailed(unlucky);
        world.situations.reached('backup restored');
        if (world.checker.truth.held(unlucky, origin) === 0 && world.checker.truth.mostHeld(origin) > 0) {
          world.situations.reached('restored to before its first write');
        }
        world.faultFor(downMs, () => unlucky.start());
      });
    });
  },
});

/**
 * Sequence numbers that were on no disk any more may have been reused: restoring the old entries would fork the log.
 */
function mayBeReused(world: World, kept: readonly SignedHead[]): boolean {
  return kept.some((head) => head.size > world.checker.sizeLeft(head.origin));
}
