import { exposeGauge } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import type { Registry } from 'prom-client';
import { type FollowedRevocations, followStates } from '../auth/followed-revocations.ts';

export function exposeRevocations(registry: Registry, followed: FollowedRevocations): void {
  exposeGauge(registry, {
    name: 'grapevine_gateway_revocations',
    help: 'Revocations of the cluster that the gateway applies, without those of its file.',
    aggregator: 'max',
    samples: () => [[{}, followed.size]],
  });
  exposeGauge(registry, {
    name: 'grapevine_gateway_revocations_state',
    help: '1 for the state in which a worker follows the revocations of the cluster: off, loading, following, unsupported or cut-off.',
    aggregator: 'max',
    labelNames: ['state'],
    samples: () => followStates.map((state) => [{ state }, Number(state === followed.state)]),
  });
}
