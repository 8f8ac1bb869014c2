import { Histogram, type Registry } from '@prometheus-io/client';
import type { CallObserver } from './cluster-calls.ts';

/** Seconds, from responses out of memory to the longest timeout of a publish. */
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
