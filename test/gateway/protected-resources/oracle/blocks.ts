/**
 * Whether a block applies to an access. A block has no upstream. It closes its outer paths in every spelling, and the
 * resources to which other routes would forward those paths.
 */
import { covers, matches, outerPath, outerPattern, upstreamPattern } from '../patterns.ts';
import { firstMatch, isBlock, type Route, servesHost, siteBehind, standsForMethod } from '../route-table.ts';
import { type Path, sites } from '../site-map.ts';
import { type Access, type Standing, strictest, weakest } from './standing.ts';

/** A plain request that names the resource, and the route that would forward it. */
interface Way {
  readonly route: Route;
  readonly host: string;
  readonly path: Path;
}

export function standingOfBlock(block: Route, access: Access): Standing {
  const { method } = access.resource;
  const isNamed = standsForMethod(block, method);
  if (!isNamed && method !== 'COPY' && method !== 'MOVE') return 'irrelevant';
  const standings = waysTo(access)
    .filter(({ host, path }) => servesHost(block, host) && matches(outerPattern(block), path))
    .map((way) => weakest([byOrder(block, way, access), bySite(block, way, access), byPurpose(block, way, access)]));
  return weakest([strictest([...standings, byName(block, access)]), isNamed ? 'apply' : 'undecided']);
}

/** A block may be meant for the path of the upstream with its name, even if no route would forward it there. */
function byName(block: Route, { entrance, resource }: Access): Standing {
  const coversEntrance = covers(outerPattern(block), upstreamPattern(entrance)) && block.methods === undefined;
  const isPartOfEntrance = entrance.rewrite !== undefined && !coversEntrance;
  return isPartOfEntrance && matches(outerPattern(block), resource.path) ? 'undecided' : 'irrelevant';
}

function waysTo({ table, entrance, resource }: Access): readonly Way[] {
  return table.routes.flatMap((route) => {
    const isWithin = !isBlock(route) && matches(upstreamPattern(route), resource.path);
    // Without a rewrite, the path that was served is what the client's spelling meant, even outside the entrance.
    if (!isWithin && (route !== entrance || route.rewrite !== undefined)) return [];
    const path = isWithin ? outerPath(route, resource.path) : resource.path;
    return (route.hosts ?? sites).map((host) => ({ route, host, path }));
  });
}

/** Whether the block closes this way, and whether the way would be taken without blocks. */
function byOrder(block: Route, { route, host, path }: Way, { table, entrance, resource }: Access): Standing {
  const chosen = firstMatch(table.routes, host, path, resource.method);
  const isBroader = covers(outerPattern(block), outerPattern(route));
  if (chosen !== block && isBroader && matches(outerPattern(route), path)) {
    // A broader block does not close a route, unless the block is only for some of its hosts or methods.
    return block.hosts === undefined && block.methods === undefined ? 'irrelevant' : 'undecided';
  }
  if (route === entrance && (chosen === block || matches(outerPattern(route), path))) return 'apply';
  const forwarding = table.routes.filter((one) => !isBlock(one));
  return chosen === block && firstMatch(forwarding, host, path, resource.method) === route ? 'apply' : 'undecided';
}

function bySite(block: Route, way: Way, { entrance, host, resource }: Access): Standing {
  if (siteBehind(way.route, way.host) !== resource.site) {
    const isKept = way.route.keepHeaders !== undefined && entrance.keepHeaders !== undefined;
    return isKept ? 'irrelevant' : 'undecided';
  }
  // Where Host is not kept, a block for one host may or may not close the same path for the others.
  const isCertain = block.hosts === undefined || way.route.keepHeaders !== undefined || way.host === host;
  return isCertain ? 'apply' : 'undecided';
}

/** An entrance may be meant as a second way to something that a block closes on the first. */
function byPurpose(block: Route, { route }: Way, { entrance, resource }: Access): Standing {
  const opened = upstreamPattern(entrance);
  if (route === entrance || !matches(opened, resource.path)) return 'apply';
  if (covers(outerPattern(block), outerPattern(entrance))) return 'undecided';
  // Without a rewrite, the block's path is one of the upstream, however little of it the way would forward.
  const isWithinWay = route.rewrite === undefined || covers(upstreamPattern(route), opened);
  const outer = { segments: outerPath(route, opened.segments), isOpen: opened.isOpen };
  return isWithinWay && covers(outerPattern(block), outer) ? 'undecided' : 'apply';
}
