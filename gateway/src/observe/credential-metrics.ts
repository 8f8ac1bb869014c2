import { exposeGauge, type Sample, samplesBy } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from '@prometheus-io/client';
import type { StaleSources } from '../identify/open-credentials.ts';
import type { ClusterRevocations } from '../identify/revocations/cluster-revocations.ts';
import { followStates } from '../identify/revocations/followed-revocations.ts';
import { cellLabel } from './gateway-metrics.ts';

/** Exposes the state of the sources of keys and revocations. */
export function exposeCredentials(registry: Registry, stale: () => StaleSources, { byCell }: ClusterRevocations): void {
  exposeGauge(registry, {
    name: 'grapevine_gateway_credentials_stale',
    help: '1 while a source of keys or revocations is unreadable or invalid, so that its previous content still applies; else 0.',
    aggregator: 'max',
    labelNames: ['source'],
    samples: () => samplesBy('source', stale()),
  });
  exposeGauge(registry, {
    name: 'grapevine_gateway_revocations',
    help: 'Revocations of the cluster that the gateway applies, without those of its file.',
    aggregator: 'max',
    labelNames: ['cell'],
    samples: () => [...byCell].map(([cell, { size }]) => [cellLabel(cell), size]),
  });
  exposeGauge(registry, {
    name: 'grapevine_gateway_revocations_state',
    help: '1 for the state in which a worker follows the revocations of the cluster: off, loading, following, unsupported or cut-off.',
    aggregator: 'max',
    labelNames: ['state', 'cell'],
    samples: () =>
      [...byCell].flatMap(([cell, followed]) =>
        followStates.map((state): Sample => [{ state, ...cellLabel(cell) }, Number(state === followed.state)]),
      ),
  });
}
