import { Counter, type Registry } from 'prom-client';
import type { IdentityVerifier } from './identity.ts';

/**
 * Exposes how many requests `verifier` rejected because this server and the calling one have different clocks or keys.
 */
export function exposeIdentityRefusals(registry: Registry, { refusals }: IdentityVerifier): void {
  new Counter({
    name: 'grapevine_identity_refusals_total',
    help: 'Requests rejected because the clocks or keys of the two servers differ, by cause: clock or key.',
    labelNames: ['cause'],
    registers: [registry],
    collect() {
      this.reset();
      for (const [cause, count] of Object.entries(refusals)) this.inc({ cause }, count);
    },
  });
}
