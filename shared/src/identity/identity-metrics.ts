import type { Registry } from '@prometheus-io/client';
import { exposeCounter, samplesBy } from '../telemetry/scraped-metrics.ts';
import type { IdentityVerifier } from './identity.ts';

/**
 * Exposes how many requests `verifier` rejected because this server and the calling server have different clocks or
 * keys.
 */
export function exposeIdentityRefusals(registry: Registry, { refusals }: IdentityVerifier): void {
  exposeCounter(registry, {
    name: 'grapevine_identity_refusals_total',
    help: 'Requests rejected because the clocks or keys of the two servers differ, by cause: clock or key.',
    labelNames: ['cause'],
    samples: () => samplesBy('cause', refusals),
  });
}
