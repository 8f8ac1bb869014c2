import { allRoutes, type RouteLists } from './all-routes.ts';
import type { EdgeTlsConfig } from './edge-tls-schema.ts';

interface Options extends RouteLists {
  readonly httpPort?: number | undefined;
  readonly tls?: EdgeTlsConfig | undefined;
  readonly auth: { readonly signIn?: unknown };
  readonly cells: object;
}

/** Returns the options of the gateway that would have no effect, because another option is missing or excludes them. */
export function* unmetNeeds(gateway: Options): Generator<{ readonly path: string[]; readonly message: string }> {
  const { standalone, httpPort, tls, auth, cells } = gateway;
  if (httpPort !== undefined && tls === undefined) {
    yield { path: ['httpPort'], message: 'redirects to HTTPS, so it needs gateway.tls; plain HTTP uses gateway.port' };
  }
  if (httpPort === undefined && tls?.acme !== undefined) {
    yield { path: ['tls', 'acme'], message: 'needs gateway.httpPort, to which the authority sends its challenges' };
  }
  if (standalone && Object.keys(cells).length > 0) {
    yield { path: ['cells'], message: 'cells are clusters, and a standalone gateway has none' };
  }
  const withPages = allRoutes(gateway).find(({ pages }) => pages);
  if (withPages !== undefined && auth.signIn === undefined) {
    yield { path: ['auth', 'signIn'], message: `is missing, and the route ${withPages.name} has pages: true` };
  }
}
