import type { IncomingHttpHeaders } from 'node:http';
import { type RouteLists, refuses } from '../config/gateway/all-routes.ts';
import type { UpstreamLists } from '../config/gateway/all-upstreams.ts';
import { entriesOf } from '../config/gateway/reach/entries.ts';
import {
  type CoveredPath,
  coverAmong,
  coverBelow,
  coverOf,
  type Entry,
  guardsOf,
} from '../config/gateway/reach/guards.ts';
import { covers, everyPath, fold, type PathPattern, withAllBelow } from '../config/gateway/reach/path-pattern.ts';
import type { Reach } from '../config/gateway/reach/reach.ts';
import type { GatewayRouteConfig } from '../config/gateway/route-schema.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { hostNameOf } from '../http/host-name.ts';
import { destinationReadingsOf, type PathReader, type Reading, targetReadingsOf, withoutPrefixes } from './readings.ts';
import type { Route } from './route.ts';
import { type Check, ownVerdict, Verdict } from './verdict.ts';
import { type Destination, destinationMethods, destinationOf, methodsOnTarget, reachesBelow } from './web-dav.ts';

/** A way to read a path, with the routes that may guard it. */
export type CoveredReading = CoveredPath & Reading;

/** Whether a reach counts for the host and the headers of a request. */
type Applies = (reach: Reach) => boolean;

interface RequestHead {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
}

/** Returns a judge for each route that has an upstream. */
export function judgesOf(routes: readonly Route[], gateway: RouteLists & UpstreamLists): ReadonlyMap<Route, Judge> {
  const byConfig = new Map(routes.map((route) => [route.config, route]));
  // biome-ignore lint/style/noNonNullAssertion: all reaches are made from these routes.
  const routeOf = (config: GatewayRouteConfig): Route => byConfig.get(config)!;
  return new Map(
    entriesOf([...byConfig.keys()], gateway).map((entry) => {
      const { route } = entry.reach;
      // For a BFF, a topic such as `a/presence` is a name, and no other path.
      const reader = route.rawPaths ? 'raw' : entry.isBffApi ? 'exact' : 'unknown';
      return [routeOf(route), new Judge(entry, reader, routeOf)];
    }),
  );
}

/** Finds the resources that the requests on one route name at its upstream, and from their guards the verdict. */
export class Judge {
  readonly #route: Route;
  readonly #entry: Entry;
  readonly #reader: PathReader;
  readonly #routeOf: (config: GatewayRouteConfig) => Route;
  /** The routes for WebDAV on its upstream. */
  readonly #webDav: readonly Reach[];
  /** The prefixes that its upstream may remove from a path. */
  readonly #prefixes: readonly PathPattern[];

  constructor(entry: Entry, reader: PathReader, routeOf: (config: GatewayRouteConfig) => Route) {
    this.#route = routeOf(entry.reach.route);
    this.#entry = entry;
    this.#reader = reader;
    this.#routeOf = routeOf;
    this.#webDav = entry.all.filter(({ isWebDav }) => isWebDav);
    this.#prefixes = reader === 'exact' ? [] : prefixesOf(entry);
  }

  /** Returns what the upstream may make of a client's path. That holds for every request with this path. */
  read(clientPath: string): readonly CoveredReading[] {
    const whole = targetReadingsOf(this.#route.targetFor(clientPath), this.#reader);
    const shortened = whole.flatMap(({ path }) => withoutPrefixes(path, this.#prefixes));
    return [...whole, ...shortened].map(({ path, hasClimbed }) => ({
      path,
      hasClimbed,
      covering: coverOf(path, this.#entry).covering,
    }));
  }

  /**
   * `readings` is what `read` has returned for the request. Throws `BAD_REQUEST` if it leads where no route does, and
   * `FORBIDDEN` if a guard cannot admit it at its host.
   */
  verdictOn({ method, headers }: RequestHead, readings: readonly CoveredReading[]): Verdict {
    const isDeep = reachesBelow(method, headers, () => this.#touchesWebDav(readings));
    const applies: Applies = (reach) => this.#applies(reach, headers, headers.host);
    const isUndisputed = ({ covering, hasClimbed }: CoveredReading): boolean => !hasClimbed && !covering.some(applies);
    if (!isDeep && readings.every(isUndisputed)) return ownVerdict(this.#route, method);

    if (readings.some((reading) => reading.hasClimbed && !this.#isRouted(reading, [method], applies))) {
      throw new GrapevineError('BAD_REQUEST', 'The path contains an encoded .. that leads to a path without a route.');
    }
    const touched = isDeep ? readings.map(({ path }) => coverBelow(path, this.#entry)) : readings;
    const checks = this.#checks(touched, methodsOnTarget(method), applies);
    const destination = destinationOf(method, headers);
    if (destination !== undefined) checks.push(...this.#checksOfDestination(destination, { method, headers }));

    const block = checks.find(({ route }) => refuses(route.config));
    if (block !== undefined) return ownVerdict(block.route, method);
    if (!checks.every(({ route }) => canAdmit(route, headers.host))) {
      throw new GrapevineError('FORBIDDEN', 'This request reaches a resource that is served only at another host.');
    }
    return new Verdict(this.#route, checks);
  }

  #touchesWebDav(readings: readonly CoveredPath[]): boolean {
    return readings.some(({ path }) => coverAmong(this.#webDav, withAllBelow(path)).covering.length > 0);
  }

  /** Whether the conditions of a reach hold for a request with these headers, which names a resource of `host`. */
  #applies(reach: Reach, headers: IncomingHttpHeaders, host: string | undefined): boolean {
    return this.#routeOf(reach.route).matchesHeaders(headers) && reach.appliesAt(host, this.#entry.reach);
  }

  /** Returns the route itself and all guards, for each method. */
  #checks(paths: readonly CoveredPath[], methods: readonly string[], applies: Applies): Check[] {
    const applying = paths.map(({ path, covering }) => ({ path, covering: covering.filter(applies) }));
    return methods.flatMap((method) => {
      const guards = applying.flatMap((covered) => guardsOf(covered, method));
      const routes = new Set([this.#route, ...guards.map(({ route }) => this.#routeOf(route))]);
      return [...routes].map((route) => ({ route, method }));
    });
  }

  /** COPY and MOVE replace their destination, with everything below it. */
  #checksOfDestination(destination: Destination, { method, headers }: RequestHead): Check[] {
    const paths = this.#readDestination(destination);
    const meant = this.#withoutPrefix(paths[0] ?? everyPath);
    const touched = paths
      .flatMap((path) => [path, this.#withoutPrefix(path)])
      .map((path) => coverBelow(path, this.#entry));
    // Some servers ignore the host in its URL.
    return [...new Set([headers.host, destination.host ?? headers.host])].flatMap((host) => {
      const applies: Applies = (reach) => this.#applies(reach, headers, host);
      if (!applies(this.#entry.reach) || !this.#isRouted(coverOf(meant, this.#entry), [method, 'PUT'], applies)) {
        throw new GrapevineError(
          'BAD_REQUEST',
          `Destination must be a plain URL for which a route accepts ${method} or PUT.`,
        );
      }
      return this.#checks(touched, [method, ...destinationMethods], applies);
    });
  }

  /** A destination without a plain path, such as `b` or `/a/../b`, counts as one that leads anywhere. */
  #readDestination({ path }: Destination): readonly PathPattern[] {
    if (path === undefined) return [everyPath];
    try {
      return destinationReadingsOf(path, this.#reader);
    } catch {
      return [everyPath];
    }
  }

  /** The upstream gets `Destination` unchanged, but one that follows `X-Forwarded-Prefix` removes that itself. */
  #withoutPrefix(sent: PathPattern): PathPattern {
    const prefix = this.#entry.reach.removedPrefix ?? everyPath;
    return covers(prefix, fold(sent)) ? { ...sent, segments: sent.segments.slice(prefix.segments.length) } : sent;
  }

  /** Whether a client could ask for this path directly. What no route leads to is closed to everyone. */
  #isRouted({ path, covering }: CoveredPath, methods: readonly string[], applies: Applies): boolean {
    if (covers(this.#entry.reach.path, path)) return true;
    return covering.some((reach) => applies(reach) && methods.some((method) => reach.opens(path, method)));
  }
}

/** A route that leads only to paths below a prefix shows that the upstream has paths of its own there. */
function prefixesOf({ reach, all }: Entry): readonly PathPattern[] {
  return all.flatMap(({ removedPrefix }) => removedPrefix ?? []).filter((prefix) => !covers(prefix, reach.folded));
}

/** The service of `forwardAuth` is told the client's host. For another than the route's, it may have laxer rules. */
function canAdmit(route: Route, host: string | undefined): boolean {
  return route.config.forwardAuth === undefined || route.matchesHost(hostNameOf(host));
}
