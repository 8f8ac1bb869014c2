import type { Exposition, ProcessScrape } from './exposition.ts';

/** A gateway or BFF, as the metrics of the gateways describe it. */
export interface ServiceReport {
  readonly kind: 'gateway' | 'bff';
  /** Name of a gateway, or name of the upstream to which a BFF belongs. */
  readonly name: string;
  /** Base URL of a BFF; metrics endpoint of a gateway. */
  readonly url: string;
  /** The code that it runs; `null` if it does not respond or does not report it. */
  readonly version: string | null;
  readonly commit: string | null;
  /** Whether a gateway responds, or a BFF passes the health checks of all gateways. */
  readonly available: boolean;
  /**
   * Requests, streams and WebSockets that are open at a BFF, or through a gateway; `null` if the gateway does not
   * respond.
   */
  readonly connections: number | null;
  /** Certificates that a gateway shows. */
  readonly certificates: readonly ServiceCertificate[];
}

export interface ServiceCertificate {
  /** The option that names its files. */
  readonly option: string;
  readonly expiresMs: number;
}

const inFlight = 'grapevine_gateway_upstream_in_flight';
/** Limit for the instances of all upstreams together. */
const maxInstances = 64;

/**
 * Returns all gateways, and the BFFs that they know. `urls` are the metrics endpoints of the gateways, `scrapes` the
 * metrics of the gateways that responded at `atMs`.
 */
export function servicesIn(urls: readonly string[], scrapes: readonly ProcessScrape[], atMs: number): ServiceReport[] {
  const gateways = urls.map((url) => gatewayReport(url, scrapes.find(({ process }) => process === url)?.exposed, atMs));
  return [...gateways, ...bffReports(scrapes)];
}

function gatewayReport(url: string, exposed: Exposition | undefined, atMs: number): ServiceReport {
  const labels = exposed?.series('grapevine_build_info')[0]?.labels;
  const certificates = exposed?.series('grapevine_certificate_seconds_left') ?? [];
  return {
    kind: 'gateway',
    name: labels?.['instance'] ?? new URL(url).host,
    url,
    version: labels?.['version'] ?? null,
    commit: labels?.['commit'] ?? null,
    available: exposed !== undefined,
    connections: exposed?.sum(inFlight) ?? null,
    certificates: certificates.flatMap((one) => {
      const expiresMs = new Date(Math.round(atMs + one.value * 1_000)).getTime();
      // The time is infinite without TLS.
      return Number.isNaN(expiresMs) ? [] : { option: one.labels['option'] ?? '', expiresMs };
    }),
  };
}

function bffReports(scrapes: readonly ProcessScrape[]): ServiceReport[] {
  const found = new Map<string, ServiceReport>();
  for (const { exposed } of scrapes) {
    const infos = exposed.series('grapevine_gateway_upstream_info');
    for (const { labels, value } of exposed.series('grapevine_gateway_upstream_available')) {
      const { upstream = '', target = '' } = labels;
      const key = `${upstream} ${target}`;
      const info = infos.find((one) => one.labels['upstream'] === upstream && one.labels['target'] === target)?.labels;
      // The upstream is one of the operator's own services, or a new gateway has not checked its health yet.
      if (info === undefined && value === 1) continue;
      const known = found.get(key);
      found.set(key, {
        kind: 'bff',
        name: upstream,
        url: target,
        version: knownOrNull(info?.['version']) ?? known?.version ?? null,
        commit: knownOrNull(info?.['commit']) ?? known?.commit ?? null,
        available: value === 1 && known?.available !== false,
        connections: (known?.connections ?? 0) + exposed.sum(inFlight, 'target', target),
        certificates: [],
      });
    }
  }
  return [...found.values()].slice(0, maxInstances);
}

function knownOrNull(label: string | undefined): string | null {
  return label === undefined || label === 'unknown' ? null : label;
}
