import type { MissingCertificates } from '../listen/tls/gateway-certificates.ts';
import type { ClusterName } from '../request/cell.ts';
import type { UpstreamStatus } from '../upstreams/choice/upstream-pool.ts';

/** Whether the gateway can serve the clients of one cluster. */
export interface ClusterReadiness {
  /**
   * - `starting`: no worker runs, or the revocations are not loaded.
   * - `distrusted`: every instance of a BFF rejects this gateway's identity, or has a certificate that the gateway
   *   rejects.
   * - `unreachable`: no BFF of a cell passes its health checks.
   */
  readonly status: 'ready' | 'starting' | 'draining' | 'distrusted' | 'unreachable';
  readonly reason?: string;
}

/** What `/readyz` of the admin listener returns. */
export interface Readiness extends Omit<ClusterReadiness, 'status'> {
  /** `uncertified`: the gateway has no valid certificate at all. */
  readonly status: ClusterReadiness['status'] | 'uncertified';
  /** Absent if every domain has a certificate. */
  readonly domainsWithoutCertificate?: readonly string[];
  /** By name; absent without cells. */
  readonly cells?: Readonly<Record<string, ClusterReadiness>>;
}

/**
 * Returns whether a running gateway can serve its clients. The operator's own services play no part: each of these
 * services affects only its routes. One certificate is enough, because a domain that fails its challenges does so at
 * all gateways.
 */
export function readinessOf(
  upstreams: readonly UpstreamStatus[],
  loading: readonly ClusterName[],
  missing?: MissingCertificates,
): Readiness {
  const ofClusters = readinessOfClusters(upstreams, loading);
  if (missing === undefined) return ofClusters;
  const found = { ...ofClusters, domainsWithoutCertificate: missing.domains };
  return missing.hasOther ? found : { ...found, status: 'uncertified', reason: 'No domain has a valid certificate.' };
}

/**
 * With cells, one ready cell is enough. A cell that is down is down for all gateways, so a load balancer would have no
 * gateway left for the other cells. `loading`: the clusters whose revocations are not loaded.
 */
function readinessOfClusters(upstreams: readonly UpstreamStatus[], loading: readonly ClusterName[]): Readiness {
  const bffs = upstreams.filter(({ isBff }) => isBff);
  const names = new Set(upstreams.flatMap(({ cell }) => cell ?? []));
  if (names.size === 0) return clusterReadiness(bffs, loading.length > 0);
  const cells: Record<string, ClusterReadiness> = {};
  for (const name of names) {
    const ofCell = bffs.filter(({ cell }) => cell === name);
    const lacksRevocations = loading.some(({ cell }) => cell === name);
    cells[name] = cellReadiness(ofCell, lacksRevocations);
  }
  const states = Object.values(cells);
  const best = states.find(({ status }) => status === 'ready') ?? states.find(({ status }) => status !== 'unreachable');
  // If all cells are down, no other gateway could do better, and this gateway still serves the operator's own services.
  const lacksAllRevocations = [...names].every((name) => loading.some(({ cell }) => cell === name));
  return { ...(best ?? { status: lacksAllRevocations ? 'starting' : 'ready' }), cells };
}

function cellReadiness(bffs: readonly UpstreamStatus[], lacksRevocations: boolean): ClusterReadiness {
  const state = clusterReadiness(bffs, lacksRevocations);
  const isDown = bffs.length > 0 && bffs.every(({ instances }) => instances.every(({ healthy }) => !healthy));
  return isDown && state.status !== 'distrusted' ? { status: 'unreachable' } : state;
}

/**
 * If one instance distrusts the gateway, requests go to the other instances. If all instances of a BFF distrust it, the
 * fault may be this gateway's, and other gateways can serve the clients.
 */
function clusterReadiness(bffs: readonly UpstreamStatus[], lacksRevocations: boolean): ClusterReadiness {
  for (const { name, instances, mayBeOwnService } of bffs) {
    if (mayBeOwnService) continue;
    const reason = instances[0]?.distrust;
    if (reason === undefined || instances.some(({ distrust }) => distrust === undefined)) continue;
    return { status: 'distrusted', reason: `${name}: ${reason}` };
  }
  if (lacksRevocations) return { status: 'starting', reason: 'No BFF has sent the revocations of the cluster yet.' };
  return { status: 'ready' };
}
