import { z } from 'zod';
import { allRoutes, type RouteLists } from './all-routes.ts';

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
  .prefault({});

/** How the paths of each BFF's API begin. An upstream with such a name but other routes is somebody's own service. */
const apiPaths = { mobile: '/mobile/', web: '/web/', service: '/grapevine.v1.' };

interface GatewayOptions extends RouteLists {
  readonly revocations: z.output<typeof revocations>;
  readonly upstreams: Readonly<Record<string, unknown>>;
  readonly bffs?: readonly string[] | undefined;
}

/** Returns the names of the upstreams through which a gateway follows revocations. */
export function revocationUpstreams(gateway: GatewayOptions): readonly string[] {
  const routes = allRoutes(gateway);
  const hasApi = ([name, start]: [string, string]): boolean =>
    gateway.upstreams[name] !== undefined &&
    gateway.bffs?.includes(name) !== false &&
    routes.some(({ upstream, path }) => upstream === name && path.startsWith(start));
  return (
    gateway.revocations.upstreams ??
    Object.entries(apiPaths)
      .filter(hasApi)
      .map(([name]) => name)
  );
}
