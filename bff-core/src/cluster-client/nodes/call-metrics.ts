import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Histogram, type Registry } from '@prometheus-io/client';
import type { CallObserver } from './cluster-calls.ts';

/** Bucket bounds in seconds, from a response that is served from memory to the longest timeout of a publish. */
const buckets = [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** Returns an observer that records the duration of calls to nodes. */
export function timeCalls(registry: Registry): CallObserver {
  const calls = new Histogram({
    name: 'grapevine_node_call_duration_seconds',
    help: 'Time of one call to one node, by its outcome. Long polls for jobs count only if they fail.',
    buckets,
    labelNames: ['node', 'outcome'],
    registers: [registry],
  });
  return ({ node, outcome, ms }) => calls.observe({ node, outcome }, ms / 1_000);
}

/**
 * Exposes the nodes that this BFF has found overloaded. The BFF refuses calls to such a node without sending them, so
 * the node's own metric `grapevine_overloaded` can stay 0.
 */
export function exposeOverloadedNodes(registry: Registry, names: () => readonly string[]): void {
  exposeGauge(registry, {
    name: 'grapevine_node_overloaded',
    help: '1 for each node that had no CPU time for a call of this BFF in the last 10 s.',
    labelNames: ['node'],
    samples: () => names().map((node) => [{ node }, 1]),
  });
}
