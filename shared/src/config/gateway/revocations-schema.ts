import { z } from 'zod';
import type { RouteLists } from './all-routes.ts';
import { type UpstreamLists, upstreamsOf } from './all-upstreams.ts';
import { routedBffs } from './bff-routes.ts';

export const revocations = z
  .strictObject({
    upstreams: z
      .array(z.string())
      .max(16)
      .optional()
      .describe(
        'BFFs through which the gateway follows the revocations of the cluster; [] follows none. Default: those of web, mobile and service whose API has a route.',
      ),
    required: z
      .boolean()
      .default(true)
      .describe(
        'Whether a gateway that has not loaded the revocations since its start is not ready, and responds to credentials with 503. false: it accepts revoked credentials until it reaches the cluster.',
      ),
  })
  .prefault({})
  .describe('How the gateway learns which credentials were revoked.');

interface GatewayOptions extends RouteLists, UpstreamLists {
  readonly revocations: z.output<typeof revocations>;
}

/**
 * Returns the names of the upstreams through which a gateway follows the revocations of a cell, or of its only cluster.
 */
export function revocationUpstreams(gateway: GatewayOptions, cell?: string): readonly string[] {
  const upstreams = upstreamsOf(gateway, cell);
  const names =
    gateway.revocations.upstreams ?? routedBffs(gateway).filter((name) => upstreams.get(name)?.isBff === true);
  return names.flatMap((name) => upstreams.get(name)?.name ?? []);
}
