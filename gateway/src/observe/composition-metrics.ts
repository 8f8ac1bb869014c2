import { Counter, type Registry } from 'prom-client';
import type { CompositionPorts } from '../compose/composition.ts';

/** Returns the function that counts failed parts. The status of a composed response does not show the optional ones. */
export function exposeFailedParts(registry: Registry): CompositionPorts['countFailure'] {
  const counter = new Counter({
    name: 'grapevine_gateway_failed_parts_total',
    help: 'Parts of composed routes that failed or missed the deadline, by route, part and error code.',
    labelNames: ['route', 'part', 'code'],
    registers: [registry],
  });
  return (labels) => counter.inc(labels);
}
