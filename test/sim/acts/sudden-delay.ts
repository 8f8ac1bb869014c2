import { milliseconds, nodeIndex } from '../plan/plan.ts';
import { actKind } from './act-kind.ts';

/** The datagrams of one node suddenly take much longer, and none is lost. */
export const suddenDelay = actKind({
  kind: 'sudden-delay',
  weight: 1,
  silences: true,
  shape: { node: nodeIndex, delayMs: milliseconds, forMs: milliseconds },
  draw({ random, settings, between }) {
    if (settings.nodes < 2) return undefined;
    return { node: random.below(settings.nodes), delayMs: between(100, 2_000), forMs: between(1_000, 8_000) };
  },
  perform(world, { node, delayMs, forMs }) {
    world.faultFor(forMs, world.network.delay({ from: node, delayMs }));
  },
});
