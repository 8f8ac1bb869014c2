import type { Server, ServerResponse } from 'node:http';
import {
  type BffRequest,
  type BffServerPorts,
  createBffServer,
  type Middleware,
  unknownPath,
} from '@grapevine/bff-core/http/bff-server.ts';
import { type GatewayEndpointPorts, gatewayEndpoints } from '@grapevine/bff-core/http/gateway-endpoints.ts';
import { observeRequests, type RequestObservers } from '@grapevine/bff-core/http/observe-requests.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { bffProbes } from '@grapevine/shared/run-service/health.ts';
import { traceRequests } from '@grapevine/shared/telemetry/tracing/trace-requests.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import { type NextFunction, Router } from 'express';
import { clientCacheHeaders } from './cache-headers.ts';
import { CachedPages } from './cached-pages.ts';
import type { Endpoint } from './endpoint.ts';
import { endpoints } from './endpoints.ts';
import { type GraphQLPorts, routeGraphQL } from './graphql/graphql-route.ts';
import { serveDocument, servePage } from './openapi/serve-documentation.ts';
import { sendReply } from './reply.ts';
import { type ServePorts, serveEndpoint } from './serve-endpoint.ts';

export interface ServerPorts
  extends Omit<ServePorts, 'pages'>,
    GraphQLPorts,
    GatewayEndpointPorts,
    RequestObservers,
    BffServerPorts {
  /** Receives spans; undefined if tracing is off. */
  readonly tracing?: Tracing | undefined;
}

/**
 * Creates the server for the mobile API without starting it. The gateway sends complete paths, which begin with
 * `/mobile`.
 */
export function createMobileServer(ports: ServerPorts): Server {
  const router = Router();
  // Health checks come first, because they would fill the log of requests.
  for (const [path, serve] of bffProbes(ports)) router.get(path, serve);
  // Registered before the request metrics, which long polls would distort.
  for (const [path, serve] of gatewayEndpoints(ports)) router.post(path, serve);
  const help = 'Time from the request line to the end of the response, by route.';
  router.use(observeRequests(ports, { help, byRoute: true }));
  const servePorts = { ...ports, pages: new CachedPages(ports) };
  router.use('/mobile', traceRequests(ports.tracing));
  router.use('/mobile/v1', apiRouter(servePorts));
  routeGraphQL(router, servePorts);
  return createBffServer(router, ports);
}

function apiRouter(ports: ServePorts): Router {
  // One URL per resource: variants in case or with a trailing slash would be separate cache entries.
  const router = Router({ caseSensitive: true, strict: true });
  for (const [path, declared] of Map.groupBy(endpoints, ({ path }) => path)) {
    const handlers = declared.map((endpoint) => [endpoint.method, serveEndpoint(endpoint, ports)] as const);
    addResource(router, path.replaceAll(/\{(\w+)\}/g, ':$1'), new Map(handlers));
  }
  // The documentation needs no authentication, because it contains no stored data.
  addResource(router, '/openapi.json', new Map([['get', serveDocument()]]));
  addResource(router, '/docs', new Map([['get', servePage()]]));
  router.use(rejectUnknownPath, varyProblems);
  return router;
}

const methods = ['get', 'head', 'post', 'put', 'patch', 'delete'] as const;

/**
 * Adds the routes of one resource: its handlers, OPTIONS, and `METHOD_NOT_ALLOWED` for all other methods. GET also
 * handles HEAD.
 */
function addResource(router: Router, path: string, handlers: ReadonlyMap<Endpoint['method'], Middleware>): void {
  const route = router.route(path);
  for (const [method, handler] of handlers) route[method](handler);
  const served = methods.filter((method) => handlers.has(method === 'head' ? 'get' : method));
  const allow = [...served, 'options'].join(', ').toUpperCase();
  route.options((request, response) => sendReply(request, response, { status: 204, headers: { allow } }));
  route.all((request, response) => {
    response.setHeader('allow', allow);
    throw new GrapevineError('METHOD_NOT_ALLOWED', `Found ${request.method}; expected one of ${allow}.`);
  });
}

function rejectUnknownPath({ url = '', originalUrl }: BffRequest): never {
  const hint = ' Write a slash in a name as %2F, or put the name into the query: /topics/~/messages?topic=a/b.';
  throw unknownPath({ url: originalUrl }, /^\/(topics|queues|schemas)\//.test(url) ? hint : '');
}

/**
 * Problem documents have the `Vary` of all other responses. Express recognizes an error handler by its four parameters.
 */
function varyProblems(error: unknown, _request: BffRequest, response: ServerResponse, next: NextFunction): void {
  if (!response.headersSent) response.setHeader('vary', clientCacheHeaders.vary);
  next(error);
}
