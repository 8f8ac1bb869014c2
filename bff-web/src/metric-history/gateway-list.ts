import type { Exposition, ProcessScrape, Series } from './exposition.ts';

/** A gateway that responds, as its metrics describe it. */
export interface GatewayReport {
  readonly name: string;
  readonly routes: readonly RouteReport[];
  readonly instances: readonly InstanceReport[];
  readonly troubles: readonly string[];
}

export interface RouteReport {
  readonly name: string;
  readonly path: string;
  readonly methods: readonly string[];
  readonly action: string;
  readonly upstream: string | null;
}

/** An instance of an upstream, as one gateway judges it. */
export interface InstanceReport {
  readonly upstream: string;
  readonly url: string;
  readonly state: keyof typeof reasons;
  readonly inUse: boolean;
  readonly reason: string;
  readonly connections: number;
  readonly ejections: number;
}

/** From the best state to the worst. */
const reasons = {
  sound: 'it passes its health checks, and fails no more requests than the others',
  suspect: 'it has failed more requests than the others, or returns after an ejection',
  starting: 'it has not passed a health check since it was added or restarted',
  isolated: 'it reaches no majority of the nodes, and another instance reaches more',
  ejected: 'it has failed or delayed requests that another instance would have served',
  broken: 'many of its requests have failed, and so has the health check that they caused',
  unhealthy: 'it fails its health checks',
  distrusting: 'it rejects this gateway, because clocks, keys or certificates differ',
  unreachable: 'it accepts no connections',
};
export const instanceStates = Object.keys(reasons) as (keyof typeof reasons)[];

/** Limit for the routes, and for the instances, of one gateway: more than an operator reads. */
const maxRows = 256;

export function gatewayIn({ process, exposed }: ProcessScrape): GatewayReport {
  const instances = exposed.series('grapevine_gateway_upstream_available').map((one) => instanceIn(exposed, one));
  return {
    name: exposed.series('grapevine_build_info')[0]?.labels['instance'] ?? new URL(process).host,
    routes: exposed.series('grapevine_gateway_route_info').slice(0, maxRows).map(routeOf),
    instances: instances.sort((a, b) => Number(a.inUse) - Number(b.inUse)).slice(0, maxRows),
    troubles: [...certificateTroublesIn(exposed), ...troublesIn(exposed)],
  };
}

function routeOf({ labels: { route = '', path = '', methods = '', action = '', upstream } }: Series): RouteReport {
  return { name: route, path, methods: methods.split(' '), action, upstream: upstream || null };
}

function instanceIn(exposed: Exposition, { labels: { upstream = '', target = '' }, value }: Series): InstanceReport {
  const own = (name: string): readonly Series[] =>
    exposed.series(name).filter(({ labels }) => labels['upstream'] === upstream && labels['target'] === target);
  const seen = own('grapevine_gateway_upstream_state').map(({ labels }) => labels['state']);
  // Each worker judges for itself, and the worst state is reported. A newer gateway may name a state that is unknown
  // here.
  const state = instanceStates.findLast((one) => seen.includes(one)) ?? (value === 1 ? 'sound' : 'unhealthy');
  return {
    upstream,
    url: target,
    state,
    inUse: state === 'sound' || state === 'suspect',
    reason: reasons[state],
    connections: own('grapevine_gateway_upstream_in_flight')[0]?.value ?? 0,
    ejections: own('grapevine_gateway_ejections_total')[0]?.value ?? 0,
  };
}

function troublesIn(exposed: Exposition): string[] {
  const revocations = (state: string): number => exposed.sum('grapevine_gateway_revocations_state', 'state', state);
  const counts = {
    'config-refused': exposed.sum('grapevine_gateway_config_refused'),
    'credentials-stale': exposed.sum('grapevine_gateway_credentials_stale'),
    'revocations-stale': revocations('loading') + revocations('cut-off'),
    'rates-not-shared': exposed.sum('grapevine_gateway_rates_counted_in', 'place', 'insurance'),
  };
  return Object.entries(counts).flatMap(([trouble, count]) => (count > 0 ? trouble : []));
}

function certificateTroublesIn(exposed: Exposition): string[] {
  const domains = exposed.series('grapevine_certificate_state').map(({ labels }) => labels);
  const byState = Map.groupBy(domains, ({ state }) => state);
  byState.delete('valid');
  return Array.from(byState, ([state, all]) => [`certificate-${state}`, ...all.map(({ domain }) => domain)].join(' '));
}
