import { nodeIndex } from '../plan/plan.ts';
import { actKind } from './act-kind.ts';

/**
 * An operator tells a node to forget all members that it considers gone. Some of them are only cut off, or come back
 * later.
 */
export const forget = actKind({
  kind: 'forget',
  weight: 1,
  shape: { node: nodeIndex },
  draw: ({ node }) => ({ node: node() }),
  perform(world, { node }) {
    world.withNode(node, ({ process }) => {
      for (const { name, state } of process?.replica.members() ?? []) {
        if (state === 'dead' || state === 'left') process?.step({ type: 'forget', name });
      }
    });
  },
});
