import type { UpstreamStatus } from '../upstreams/upstream-pool.ts';

/** What `/readyz` of the admin listener returns. */
export interface Readiness {
  /** `starting`: no worker runs, or the revocations are not loaded. `distrusted`: every instance of an upstream rejects the identities that this gateway signs. */
  readonly status: 'ready' | 'starting' | 'draining' | 'distrusted';
  readonly reason?: string;
}

/**
 * Returns whether a running gateway can serve its clients. If one instance distrusts the gateway, requests go to the
 * others. If all instances of an upstream do, the fault may be this gateway's, and other gateways can serve the
 * clients.
 */
export function readinessOf(upstreams: readonly UpstreamStatus[], lacksRevocations: boolean): Readiness {
  for (const { name, instances } of upstreams) {
    const reason = instances[0]?.distrust;
    if (reason === undefined || instances.some(({ distrust }) => distrust === undefined)) continue;
    return { status: 'distrusted', reason: `${name}: ${reason}` };
  }
  if (lacksRevocations) return { status: 'starting', reason: 'No BFF has sent the revocations of the cluster yet.' };
  return { status: 'ready' };
}
