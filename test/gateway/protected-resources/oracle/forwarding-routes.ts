/** Whether the rules of a route with an upstream apply to an access through another route. */
import { covers, matches, outerPath, upstreamPath, upstreamPattern } from '../patterns.ts';
import { firstMatch, passesHost, type Route, servesHost, siteBehind, standsForMethod } from '../route-table.ts';
import { sites, textOf } from '../site-map.ts';
import { type Access, type Standing, weakest } from './standing.ts';

export function standingOfRoute(route: Route, access: Access): Standing {
  if (route === access.entrance) return 'apply';
  if (!matches(upstreamPattern(route), access.resource.path)) return 'irrelevant';
  return weakest([byMethod(route, access), bySite(route, access), byPurpose(route, access)]);
}

function byMethod(route: Route, { resource: { method } }: Access): Standing {
  if (standsForMethod(route, method)) return 'apply';
  // These read and write as GET, PUT and DELETE do, which the route may name.
  return method === 'COPY' || method === 'MOVE' ? 'undecided' : 'irrelevant';
}

function bySite(route: Route, { entrance, host, resource }: Access): Standing {
  if (!passesHost(route)) {
    // Two routes that both replace Host reach the same site, whatever hosts they name.
    return route.hosts === undefined || !passesHost(entrance) ? 'apply' : 'undecided';
  }
  if (sitesOf(route).includes(resource.site)) return 'apply';
  // The gateway cannot know which site the upstream serves under its own address.
  if (!passesHost(entrance)) return 'undecided';
  // If one route keeps Host and the other sets it, the upstream may be one that ignores it.
  if ((route.keepHeaders === undefined) !== (entrance.keepHeaders === undefined)) return 'undecided';
  return servesHost(route, host) ? 'undecided' : 'irrelevant';
}

/** What the entrance opens as a whole is open on purpose. A route that covers only a part of it guards that part. */
function byPurpose(route: Route, access: Access): Standing {
  const { entrance, resource } = access;
  const [own, opened] = [upstreamPattern(route), upstreamPattern(entrance)];
  const isWithinEntrance = matches(opened, resource.path) && standsForMethod(entrance, resource.method);
  if (!isWithinEntrance || !covers(own, opened)) return 'apply';
  const coversSites = !passesHost(route) || sitesOf(entrance).every((site) => sitesOf(route).includes(site));
  if (!coversSites) return covers(opened, own) || getsPlainRequest(route, access) ? 'apply' : 'undecided';
  const coversMethods =
    route.methods === undefined || entrance.methods?.every((method) => standsForMethod(route, method)) === true;
  return coversMethods ? 'irrelevant' : 'undecided';
}

/**
 * Whether the request would have gone to `route` instead of the entrance, had it named the resource plainly. That says
 * nothing if `route` rewrites this request to another resource.
 */
function getsPlainRequest(route: Route, { table, entrance, resource: { site, path, method } }: Access): boolean {
  const plain = outerPath(entrance, path);
  if (entrance.keepHeaders === undefined || firstMatch(table.routes, site, plain, method) !== route) return false;
  return textOf(upstreamPath(route, plain)) === textOf(path);
}

function sitesOf(route: Route): readonly string[] {
  return (route.hosts ?? sites).map((host) => siteBehind(route, host));
}
