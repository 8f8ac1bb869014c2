import { z } from 'zod';
import { nodeIndex } from '../plan/plan.ts';
import { actKind } from './act-kind.ts';

/**
 * The registry gives a node other seeds. At least one of them is running; otherwise a node that restarts would find no
 * peer.
 */
export const changeSeeds = actKind({
  kind: 'change-seeds',
  weight: 0.5,
  shape: { node: nodeIndex, nodes: z.array(nodeIndex) },
  draw({ node, settings, someNodes }) {
    const changed = node();
    const nodes = someNodes().filter((seed) => seed !== changed);
    return settings.nodes < 2 || nodes.length === 0 ? undefined : { node: changed, nodes };
  },
  perform: (world, { node, nodes }) => world.withNode(node, (changed) => changed.changeSeeds(nodes)),
});
