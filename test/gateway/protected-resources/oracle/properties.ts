/** The properties that every exchange must have. They rest on what the server says it did, never on a spelling. */
import { forgedUser } from '../auth-service.ts';
import type { PlainRequest, TestRequest, WrittenRequest } from '../cases/requests.ts';
import type { Outcome } from '../exchange.ts';
import { beginsBelow, matches, outerPath, upstreamPath, upstreamPattern, withoutPrefix } from '../patterns.ts';
import {
  copiesUser,
  firstMatch,
  isBlock,
  isForMembers,
  isProtected,
  passesHost,
  type Route,
  type RouteTable,
  servesHost,
  siteBehind,
  standsForMethod,
} from '../route-table.ts';
import { files, type Path, sites, textOf } from '../site-map.ts';
import { standingOfBlock } from './blocks.ts';
import { standingOfRoute } from './forwarding-routes.ts';
import type { Access, Standing } from './standing.ts';

export interface Violation {
  readonly property:
    | 'a protected resource was served'
    | 'a protected resource was listed'
    | 'a protected Destination was written'
    | 'an origin may read what an address list guards'
    | 'the server got a forged user'
    | 'a body was served as a request'
    | 'a plain request was refused'
    | 'an ordinary request was refused'
    | 'the gateway failed';
  /** The route that forwarded the request, or should have. */
  readonly entrance?: Route;
  /** The route whose rules were skipped. */
  readonly skipped?: Route;
}

export function violationOf(table: RouteTable, request: TestRequest, outcome: Outcome): Violation | undefined {
  if (outcome.user?.includes(forgedUser) && table.routes.some(copiesUser)) {
    return { property: 'the server got a forged user' };
  }
  // Such a request has passed no rules at all, so it does not matter which resource it names.
  if (outcome.servedFromBody !== undefined) return { property: 'a body was served as a request' };
  if (outcome.isFromServer) return skippedRules(table, outcome);
  if (outcome.status === undefined || outcome.status >= 500) return { property: 'the gateway failed' };
  const entrance = outcome.status >= 400 ? routeThatMustForward(table, request) : undefined;
  return entrance && { property: 'a plain request was refused', entrance };
}

/** Returns the public route of a plain request for resources that nothing protects. */
export function routeThatMustForward(table: RouteTable, { plain, respellings }: TestRequest): Route | undefined {
  const { host, method, path, destination } = plain;
  const entrance = firstMatch(table.routes, host, path, method);
  if (respellings.length > 0 || entrance === undefined || isProtected(entrance)) return undefined;
  if (!staysWithin(table, entrance, plain)) return undefined;
  const sent = upstreamPath(entrance, path);
  const names = [sent, ...table.routes.map((route) => withoutPrefix(route, sent))];
  if (destination !== undefined) names.push(upstreamPath(entrance, destination));
  const isFree = names.every((name) => {
    const resource = { site: siteBehind(entrance, host), path: name, method };
    const access = { table, entrance, host, resource };
    return table.routes
      .filter((route) => isProtected(route) || asksOnlyAtOtherHosts(route, host))
      .every((route) => standingOf(route, access) === 'irrelevant' && !mayLieInFolder(route, access));
  });
  return isFree ? entrance : undefined;
}

/** A guard with forward auth refuses requests for other hosts, even if its service would admit everyone. */
function asksOnlyAtOtherHosts(route: Route, host: string): boolean {
  return route.forwardAuth !== undefined && !servesHost(route, host);
}

/** These methods can act on all that lies below their path. The contract does not say whether that counts. */
function mayLieInFolder(route: Route, { table, entrance, resource: { method, path } }: Access): boolean {
  if (!['DELETE', 'COPY', 'MOVE', 'PROPFIND'].includes(method)) return false;
  const ways = table.routes.filter((one) => isBlock(route) && matches({ ...upstreamPattern(one), isOpen: true }, path));
  const names = [path, ...ways.map((way) => outerPath(way, path))];
  const pattern = upstreamPattern(route);
  // A route that opens the name of a folder has not opened its contents.
  const hasContents = (name: Path): boolean =>
    pattern.isOpen && !upstreamPattern(entrance).isOpen && matches(pattern, name);
  return names.some((name) => beginsBelow(pattern, name) || hasContents(name));
}

/** The contract promises a COPY or MOVE only for files within one route, and says nothing about rewriting them. */
function staysWithin(table: RouteTable, entrance: Route, { host, method, path, destination }: PlainRequest): boolean {
  if (destination === undefined) return true;
  const areFiles = [path, destination].every((one) => files.some((file) => textOf(file) === textOf(one)));
  return areFiles && entrance.rewrite === undefined && firstMatch(table.routes, host, destination, method) === entrance;
}

/** Returns a violation if the server has done something that the rules of the table forbid. */
export function skippedRules(table: RouteTable, outcome: Outcome): Violation | undefined {
  const { request, served, listed = [], written, allowedOrigin } = outcome;
  if (served === undefined && written === undefined) return undefined;
  const entrance = table.routes.find(({ name }) => name === outcome.routeName);
  if (entrance === undefined) throw new Error(`The server names an unknown route: ${JSON.stringify(outcome)}`);
  const way = { table, entrance, host: request.headers.host };
  const strict = table.routes.filter((route) => isProtected(route) && !letsPreflightPass(route, request));
  if (served !== undefined) {
    const skipped = strict.find((route) => guardsEveryWay(route, { ...way, resource: served }));
    if (skipped !== undefined) return { property: 'a protected resource was served', entrance, skipped };
  }
  for (const resource of listed) {
    const skipped = strict.find((route) => guardsEveryWay(route, { ...way, resource }));
    if (skipped !== undefined) return { property: 'a protected resource was listed', entrance, skipped };
  }
  if (written !== undefined) {
    const skipped = strict.find((route) => guardsDestination(route, { ...way, resource: written }));
    if (skipped !== undefined) return { property: 'a protected Destination was written', entrance, skipped };
  }
  if (served === undefined || allowedOrigin === undefined) return undefined;
  const skipped = table.routes
    .filter((route) => route.ipAccess !== undefined && !allowsOrigin(table, route, request.headers['origin']))
    .find((route) => guardsEveryWay(route, { ...way, resource: served }));
  return skipped && { property: 'an origin may read what an address list guards', entrance, skipped };
}

function standingOf(route: Route, access: Access): Standing {
  return isBlock(route) ? standingOfBlock(route, access) : standingOfRoute(route, access);
}

/** A resource that a public route opens on purpose is not protected, whichever route leads to it. */
function guardsEveryWay(route: Route, access: Access): boolean {
  const { table, entrance, resource } = access;
  const opens = (other: Route): boolean =>
    other !== route &&
    !isProtected(other) &&
    matches(upstreamPattern(other), resource.path) &&
    standsForMethod(other, resource.method) &&
    leadsToSite(other, access);
  const ways = [entrance, ...table.routes.filter(opens)];
  return ways.every((way) => standingOf(route, { ...access, entrance: way }) === 'apply');
}

/** A route that drops `Host` leads to any site, unless it has `hosts` and the entrance has told the server its site. */
function leadsToSite(route: Route, { entrance, resource }: Access): boolean {
  if (!passesHost(route)) return route.hosts === undefined || !passesHost(entrance);
  return (route.hosts ?? sites).some((host) => siteBehind(route, host) === resource.site);
}

/** A destination may also pass by a public route of its own, instead of the entrance. */
function guardsDestination(route: Route, access: Access): boolean {
  const ownRoutes = access.table.routes.filter(
    (one) => !isProtected(one) && matches(upstreamPattern(one), access.resource.path),
  );
  return [access.entrance, ...ownRoutes].every((entrance) => standingOf(route, { ...access, entrance }) === 'apply');
}

/** With `cors: upstream`, the service gets preflight requests without a token. */
function letsPreflightPass(route: Route, { method, headers }: WrittenRequest): boolean {
  const isPreflight = method === 'OPTIONS' && 'origin' in headers && 'access-control-request-method' in headers;
  return isPreflight && route.cors === 'upstream' && route.ipAccess === undefined && !isForMembers(route);
}

/** The servers send no CORS headers, so a route that leaves them to its upstream allows no origin. */
function allowsOrigin(table: RouteTable, route: Route, origin: string | undefined): boolean {
  const cors = route.cors ?? table.cors;
  if (cors === undefined || cors === 'upstream') return false;
  return cors.origins.some((listed) => listed === '*' || listed === origin);
}
