import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { Match, RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { Verdict } from '@grapevine/shared/routes/verdict.ts';
import type { EdgeRequest, Step } from '../../request/request-context.ts';
import { rpcProtocolOf } from '../../rpc/rpc-protocol.ts';
import { allowOwnPages, removeSecurityHeaders } from './security-headers.ts';

/**
 * Finds the request's route and verdict for the later steps. This step responds by itself to redirects. It also
 * responds to the OPTIONS requests that browsers send without credentials, if the upstream would reject them.
 */
export function matchRoute(table: RouteTable): Step {
  return (request, response, next) => {
    const { context } = request;
    const match = table.find(request);
    // A preflight request is forwarded only if the route that matches OPTIONS leaves CORS to its upstream too. That
    // route can differ from the route for the method that the preflight request asks about.
    context.isPreflight &&= 'route' in match && match.leavesCorsToUpstream;
    if (request.method === 'OPTIONS' && !context.isPreflight && !reachesUpstream(match, request)) {
      const methods = table.methodsFor(request);
      if (methods.size === 0) throw notFound();
      response
        .writeHead(204, [...context.responseHeaders, 'allow', joinMethods(new Set([...methods, 'OPTIONS']))])
        .end();
      return;
    }
    const verdict = verdictOf(match, request);
    const { route } = verdict;
    context.route = route;
    context.verdict = verdict;
    context.guardNames = verdict.guardNames;
    for (const rules of verdict.ipAccess) rules.require(context.address, request.socket);
    context.responseHeaders.push(...route.versionHeaders);
    if (route.config.transparent) removeSecurityHeaders(context);
    else if (route.isExtra) allowOwnPages(context);
    const { redirect, webSockets } = route.config;
    if (context.upgrade !== undefined && !webSockets) {
      throw new GrapevineError('UPGRADE_REFUSED', 'This path does not support WebSockets.');
    }
    if (webSockets && lostUpgrade(request)) {
      throw new GrapevineError(
        'BAD_REQUEST',
        'A WebSocket needs the header `Upgrade: websocket` by HTTP/1.1. If the client sent it, a proxy in front of the gateway has removed it.',
      );
    }
    if (lostHttp2(request)) {
      throw new GrapevineError(
        'BAD_REQUEST',
        'gRPC needs HTTP/2, and this call arrived by HTTP/1.1. If the client used HTTP/2, configure the proxy in front of the gateway to forward gRPC by HTTP/2 as well.',
      );
    }
    if (redirect === undefined) {
      next();
      return;
    }
    const location = relativeLocation(route, request) ?? redirect;
    response.writeHead(302, [...context.responseHeaders, 'location', location, 'content-length', '0']).end();
  };
}

/**
 * Returns a relative location for a browser on its way to the console, so that the browser keeps the path below which a
 * proxy serves the gateway. Scripts get the configured path, which they may compare.
 */
function relativeLocation({ config: { path, redirect } }: Route, { headers }: EdgeRequest): string | undefined {
  const isToConsole = redirect === '/console/' && (path === '/' || path === '/console');
  return isToConsole && headers.accept?.includes('text/html') === true ? 'console/' : undefined;
}

/**
 * Whether this was the handshake of a WebSocket. Many proxies remove `Upgrade` unless they are configured otherwise.
 */
function lostUpgrade({ headers }: EdgeRequest): boolean {
  return headers['sec-websocket-key'] !== undefined && headers.upgrade === undefined;
}

/** Whether this is a call by gRPC whose status could not reach the client: HTTP/1.1 has no trailers here. */
function lostHttp2({ httpVersion, headers }: EdgeRequest): boolean {
  return httpVersion !== '2.0' && rpcProtocolOf(headers) === 'grpc';
}

function reachesUpstream(match: Match, { headers }: EdgeRequest): boolean {
  if (!('route' in match)) return false;
  const credentialHeaders = ['authorization', 'x-api-key'].concat(match.apiKeyHeader ?? []);
  return !match.needsCaller || credentialHeaders.some((name) => headers[name] !== undefined);
}

function verdictOf(match: Match, request: EdgeRequest): Verdict {
  if ('route' in match) return match;
  const [route] = match.otherMethods;
  if (route === undefined) throw notFound();
  request.context.route = route;
  const allowed = joinMethods(new Set(match.otherMethods.flatMap(({ methods }) => [...methods])));
  request.context.setResponseHeader('allow', allowed);
  throw new GrapevineError('METHOD_NOT_ALLOWED', `Found ${request.method}; expected one of ${allowed}.`);
}

function joinMethods(methods: ReadonlySet<string>): string {
  return [...methods].join(', ');
}

function notFound(): GrapevineError {
  return new GrapevineError('NOT_FOUND', 'No route has this path.');
}
