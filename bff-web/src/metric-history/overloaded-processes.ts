import type { ClusterClient } from '@grapevine/bff-core/cluster-client/cluster-client.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { Exposition } from './exposition.ts';
import { type GatewayMetrics, scrapeMs } from './gateway-metrics.ts';

/**
 * Returns the names of the nodes, and the URLs of the services, that are overloaded according to their metrics or a
 * BFF's metrics. Requests for metrics bypass the queues, so an overloaded process still responds to them.
 */
export async function overloadedProcesses(
  cluster: Pick<ClusterClient, 'metrics' | 'nodeNames' | 'overloadedNodes'>,
  gateways: GatewayMetrics,
): Promise<string[]> {
  const scrapeNode = (process: string) =>
    cluster.metrics(process, AbortSignal.timeout(scrapeMs)).then(
      (text) => [{ process, exposed: new Exposition(text) }],
      () => [],
    );
  const scrapes = await Promise.all([
    gateways.scrapeServices(),
    ...cluster.nodeNames().slice(0, limits.acks).map(scrapeNode),
  ]);
  const overloaded = scrapes
    .flat()
    .flatMap(({ process, exposed }) => [
      ...(exposed.sum('grapevine_overloaded') > 0 ? [process] : []),
      ...exposed.series('grapevine_node_overloaded').flatMap(({ labels }) => labels['node'] ?? []),
    ]);
  return [...new Set([...overloaded, ...cluster.overloadedNodes()])];
}
