import type { ClusterName } from '../request/cell.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';

/** Whether the gateway can serve the clients of one cluster. */
export interface ClusterReadiness {
  /**
   * - `starting`: no worker runs, or the revocations are not loaded.
   * - `distrusted`: every instance of an upstream rejects the identities that this gateway signs.
   * - `unreachable`: no BFF of a cell passes its health checks.
   */
  readonly status: 'ready' | 'starting' | 'draining' | 'distrusted' | 'unreachable';
  readonly reason?: string;
}

/** What `/readyz` of the admin listener returns. */
export interface Readiness extends ClusterReadiness {
  /** By name; absent without cells. */
  readonly cells?: Readonly<Record<string, ClusterReadiness>>;
}

/**
 * Returns whether a running gateway can serve its clients. With cells, one is enough: a cell that is down is down for
 * all gateways, and a load balancer would be left with none. `loading`: the clusters whose revocations are not loaded.
 */
export function readinessOf(upstreams: readonly UpstreamStatus[], loading: readonly ClusterName[]): Readiness {
  const names = new Set(upstreams.flatMap(({ cell }) => cell ?? []));
  if (names.size === 0) return clusterReadiness(upstreams, loading.length > 0);
  const cells: Record<string, ClusterReadiness> = {};
  const states = [...names].map((name) => {
    const bffs = upstreams.filter(({ cell, isBff }) => cell === name && isBff);
    const lacksRevocations = loading.some(({ cell }) => cell === name);
    const state = clusterReadiness(bffs, lacksRevocations);
    const isDown = bffs.every(({ instances }) => instances.every(({ healthy }) => !healthy));
    cells[name] = isDown && state.status !== 'distrusted' ? { status: 'unreachable' } : state;
    return state;
  });
  return { ...(states.find(({ status }) => status === 'ready') ?? states[0] ?? { status: 'ready' }), cells };
}

/**
 * If one instance distrusts the gateway, requests go to the others. If all instances of an upstream do, the fault may
 * be this gateway's, and other gateways can serve the clients.
 */
function clusterReadiness(upstreams: readonly UpstreamStatus[], lacksRevocations: boolean): ClusterReadiness {
  for (const { name, instances } of upstreams) {
    const reason = instances[0]?.distrust;
    if (reason === undefined || instances.some(({ distrust }) => distrust === undefined)) continue;
    return { status: 'distrusted', reason: `${name}: ${reason}` };
  }
  if (lacksRevocations) return { status: 'starting', reason: 'No BFF has sent the revocations of the cluster yet.' };
  return { status: 'ready' };
}
