import { until } from '../../../fixtures/until.ts';
import type { MixedCluster } from './mixed-cluster.ts';

/** The settings with which nodes soon prune the topic `events`. */
export const pruningEvents = {
  GRAPEVINE_NODE__RETENTION: JSON.stringify([{ topics: 'events', maxAgeSeconds: 1 }]),
  GRAPEVINE_NODE__PRUNE_AFTER_SECONDS: '2',
};
const deadlineMs = 120_000;
/** Neighbouring entries whose period for pruning counts together. */
const blockEntries = 256;
const large = 'x'.repeat(70_000);

/**
 * Publishes an event at each node, between the kept messages of its log, and waits until no node knows their ids.
 * The event is too large to share its segment with a kept message, which would keep it from being pruned. Further
 * events fill its block, because each erasure of a load would restart the period of that block.
 */
export async function untilNextEventIsPruned({ nodes }: MixedCluster): Promise<void> {
  const messages = Array.from({ length: blockEntries }, (_, i) => ({
    topic: 'events',
    body: i === 0 ? large : 'passing',
  }));
  const published = await until('all nodes have events', async () => {
    const responses = await Promise.all(nodes.map((node) => node.publish({ messages, acks: 3 })));
    return responses.every(({ acknowledged }) => acknowledged) && responses;
  });
  for (const { results } of published) {
    for (const node of nodes) {
      const isPruned = async () => (await node.raw(`/v1/messages/${results[0]?.id}`)).status === 404;
      await until(`${node.name} has pruned an event`, isPruned, deadlineMs);
    }
  }
}
