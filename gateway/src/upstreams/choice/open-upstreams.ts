import { allRoutes } from '@grapevine/shared/config/gateway/all-routes.ts';
import { actsForCaller, allUpstreams } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import { assumedBffs } from '@grapevine/shared/config/gateway/bff-routes.ts';
import { revocationUpstreams } from '@grapevine/shared/config/gateway/revocations-schema.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { type Identity, IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import type { CellKeys, OwnEdgeKeys } from '../../identify/cell-keys.ts';
import type { FollowedCluster, FollowedClusters } from '../../identify/revocations/cluster-revocations.ts';
import { type EdgeKeysOf, identitySigning, type SignIdentity } from '../../identify/upstream-identities.ts';
import type { Discovery } from './discovery.ts';
import type { GatewayIdentity, UpstreamFleet } from './upstream-fleet.ts';
import { type PoolOptions, UpstreamPool } from './upstream-pool.ts';

export interface UpstreamPorts extends OwnEdgeKeys {
  readonly cellKeys: CellKeys;
  readonly discovery: Discovery;
  readonly fleet: UpstreamFleet;
  readonly clock: Clock;
  readonly random: Random;
}

/** The upstreams of one configuration, and how to call them. */
export interface OpenUpstreams {
  readonly upstreams: UpstreamPool;
  /** Equal for configurations with equal upstreams. */
  readonly upstreamsId: string;
  readonly signIdentity: SignIdentity;
  /** Names of the upstreams that are not BFFs. */
  readonly ownServices: readonly string[];
  /** Names of the upstreams that have `actsForCaller`. */
  readonly actingServices: ReadonlySet<string>;
  readonly clusters: FollowedClusters;
}

const gatewayItself: Identity = { subject: 'gateway', scopes: [] };

/**
 * Opens the upstreams of a configuration, and adds everything that was opened to `resources`. Throws `CONFIG_INVALID`
 * for files that cannot be used.
 */
export async function openUpstreams(
  config: GatewayConfig,
  { cellKeys, discovery, fleet, clock, random, ...own }: UpstreamPorts,
  resources: DisposableStack,
): Promise<OpenUpstreams> {
  const named = allUpstreams(config);
  const acting = named.filter(actsForCaller).map(({ name }) => name);
  const keysByCell = await cellKeys.acquireAll(config.cells, own, acting[0], resources);
  const keysOf: EdgeKeysOf = (cell) => keysByCell.get(cell) ?? own.edgeKeys;
  const signerFor = (cell: string | undefined): IdentitySigner => new IdentitySigner(keysOf(cell), 'bff', clock);
  const identityFor = (cell: string | undefined): GatewayIdentity => {
    const signer = signerFor(cell);
    return { id: config.cells[cell ?? '']?.edgeKeyFile ?? '', sign: () => signer.sign(gatewayItself) };
  };
  const options = poolOptionsOf(config);
  const sources = await discovery.acquireAll(named, resources);
  const upstreams = resources.use(new UpstreamPool(sources, options, fleet, { clock, random, identityFor }));
  const clusterOf = (cell: string | undefined): FollowedCluster => {
    const groups = revocationUpstreams(config, cell).map((name) => upstreams.group(name));
    const signer = signerFor(cell);
    return {
      source: () => ({
        bffs: groups.length === 0 ? undefined : groups.flatMap(({ instances }) => instances),
        isRequired: config.revocations.required,
      }),
      sign: (identity) => signer.sign(identity),
    };
  };
  const cells = keysByCell.size === 0 ? [undefined] : [...keysByCell.keys()];
  return {
    upstreams,
    upstreamsId: JSON.stringify(named),
    signIdentity: identitySigning(named, keysOf, clock),
    ownServices: named.flatMap(({ name, isBff }) => (isBff ? [] : [name])),
    actingServices: new Set(acting),
    clusters: new Map(cells.map((cell) => [cell, clusterOf(cell)])),
  };
}

function poolOptionsOf(config: GatewayConfig): PoolOptions {
  const { retry, breaker, ejection, healthCheck } = config;
  const times = { connectMs: config.upstreamTimeoutMs, maxInFlight: config.upstreamMaxInFlight };
  const http2Upstreams = allRoutes(config).flatMap(({ engine, upstream }) =>
    engine === 'http2' && upstream !== undefined ? [upstream] : [],
  );
  const tlsUpstreams = config.upstreamTls?.upstreams ?? [];
  return {
    ...times,
    retry,
    breaker,
    ejection,
    healthCheck,
    http2Upstreams,
    tlsUpstreams,
    assumedBffs: assumedBffs(config),
  };
}
