import { hlcMs } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { Histogram, type Registry } from '@prometheus-io/client';
import type { CheckedSegment } from '../store/log-store.ts';

/** Histogram buckets in seconds, from the delay on a loopback network to the delay of a node that was cut off. */
const buckets = [0.001, 0.002, 0.005, 0.01, 0.02, 0.05, 0.1, 0.2, 0.5, 1, 2, 5, 10, 30];

/**
 * Measures the time from the publish of other nodes' segments to their flush on this node, by the clocks of both
 * machines.
 */
export function timeArrivals(
  registry: Registry,
  clock: Clock,
  ownOrigin: string,
): (segments: readonly CheckedSegment[]) => void {
  const seconds = new Histogram({
    name: 'grapevine_arrival_seconds',
    help: "Time from the last publish in another node's segment to its flush here, by the clocks of both machines.",
    buckets,
    registers: [registry],
  });
  return (segments) => {
    const nowMs = clock.wallMs();
    for (const { head } of segments.map(({ segment }) => segment)) {
      if (head.origin !== ownOrigin) seconds.observe(Math.max(0, nowMs - hlcMs(head.hlc)) / 1_000);
    }
  };
}
