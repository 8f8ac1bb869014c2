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

/** One way to read a path, such as `/a/b` for `/a%2Fb`, with the reaches that may guard it. */
export type CoveredReading = CoveredPath & Reading;

/** Whether a reach applies to the host and the headers of a request. */
type Applies = (reach: Reach) => boolean;

interface RequestHead {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
}

/** The error for a request that a guard with forward auth cannot admit, because that guard is for other hosts. */
export class GuardRefusal extends GrapevineError {
  readonly check: Check;

  constructor(check: Check) {
    super('FORBIDDEN', 'This request reaches a resource that is served only at another host.');
    this.check = check;
  }
}

/** Returns a judge for each route that has an upstream. */
export function judgesOf(routes: readonly Route[], gateway: RouteLists & UpstreamLists): ReadonlyMap<Route, Judge> {
  const byConfig = new Map(routes.map((route) => [route.config, route]));
  // biome-ignore lint/style/noNonNullAssertion: all reaches are made from these routes.
  const routeOf = (config: GatewayRouteConfig): Route => byConfig.get(config)!;
  return new Map(
    entriesOf([...byConfig.keys()], gateway).map((entry) => {
      const { route } = entry.reach;
      // For a BFF, a topic such as `a/presence` is a name, and never another path.
      const reader = route.rawPaths ? 'raw' : entry.isBffApi ? 'exact' : 'unknown';
      return [routeOf(route), new Judge(entry, reader, routeOf)];
    }),
  );
}

/**
 * Judges the requests on one route. The judge finds the paths that a request may name at the upstream, then the guards
 * of each path, and joins their rules in a verdict. On `/users/{id}`, the request `/users/ada%2Forders` may name
 * `/users/ada/orders`, so it gets the rules of `/users/{id}/orders` too.
 */
export class Judge {
  readonly entry: Entry;
  readonly #route: Route;
  readonly #reader: PathReader;
  readonly #routeOf: (config: GatewayRouteConfig) => Route;
  /**
   * The reaches on the entry's upstream that forward WebDAV. Where these reaches lead, a DELETE can remove a whole
   * directory.
   */
  readonly #webDav: readonly Reach[];
  /** The prefixes that the route's upstream may remove from a path, such as `/api/**`; see `prefixesOf`. */
  readonly #prefixes: readonly PathPattern[];

  constructor(entry: Entry, reader: PathReader, routeOf: (config: GatewayRouteConfig) => Route) {
    this.#route = routeOf(entry.reach.route);
    this.entry = entry;
    this.#reader = reader;
    this.#routeOf = routeOf;
    this.#webDav = entry.all.filter(({ isWebDav }) => isWebDav);
    this.#prefixes = reader === 'exact' ? [] : prefixesOf(entry);
  }

  /**
   * Returns the paths that the upstream may read in a client's path: `/a%2Fb` is one name, or `/a/b`. The result
   * depends on neither method nor headers, so it can be cached.
   */
  read(clientPath: string): readonly CoveredReading[] {
    return this.cover(targetReadingsOf(this.#route.targetFor(clientPath), this.#reader));
  }

  /**
   * Adds a reading for each prefix that the upstream may remove, such as `/admin` for `/api/admin`. Returns all
   * readings with the reaches that cover them.
   */
  cover(whole: readonly Reading[]): readonly CoveredReading[] {
    const shortened = whole.flatMap(({ path }) => withoutPrefixes(path, this.#prefixes));
    return [...whole, ...shortened].map(({ path, hasClimbed }) => ({
      path,
      hasClimbed,
      covering: coverOf(path, this.entry).covering,
    }));
  }

  /**
   * Returns the rules for a request, whose `readings` come from `read`. If a block guards the request, that block is
   * the verdict's route. Throws `BAD_REQUEST` if the request leads where no route does, as `/files/..%2Fsecret` may,
   * and a `GuardRefusal` if a guard cannot admit the request at its host.
   */
  verdictOn({ method, headers }: RequestHead, readings: readonly CoveredReading[]): Verdict {
    const depth = () => this.#forwardedDepth(headers, readings);
    const isDeep = reachesBelow(method, depth, () => this.#touchesWebDav(readings));
    const applies: Applies = (reach) => this.#applies(reach, headers, headers.host);
    const isUndisputed = ({ covering, hasClimbed }: CoveredReading): boolean => !hasClimbed && !covering.some(applies);
    if (!isDeep && readings.every(isUndisputed)) return ownVerdict(this.#route, method);

    if (readings.some((reading) => reading.hasClimbed && !this.#isRouted(reading, [method], applies))) {
      throw new GrapevineError('BAD_REQUEST', 'The path contains an encoded .. that leads to a path without a route.');
    }
    const touched = isDeep ? readings.map(({ path }) => coverBelow(path, this.entry)) : readings;
    const checks = this.#checks(touched, methodsOnTarget(method), applies);
    const destination = destinationOf(method, headers);
    if (destination !== undefined) checks.push(...this.#checksOfDestination(destination, { method, headers }));

    const block = checks.find(({ route, reason }) => reason?.reach.refuses ?? refuses(route.config));
    if (block !== undefined) return new Verdict(block.route, [{ ...block, method }]);
    const elsewhere = checks.find(({ route }) => !canAdmit(route, headers.host));
    if (elsewhere !== undefined) throw new GuardRefusal(elsewhere);
    return new Verdict(this.#route, checks);
  }

  /**
   * Returns the `Depth` that the upstream is sure to get. A header is dropped if `Connection` names it, if the route
   * removes it, or if a guard sets or removes it.
   */
  #forwardedDepth({ depth, connection = '' }: IncomingHttpHeaders, readings: readonly CoveredPath[]): unknown {
    if (/depth/i.test(connection)) return undefined;
    const routes = [
      this.#route,
      ...readings.flatMap(({ covering }) => covering.map(({ route }) => this.#routeOf(route))),
    ];
    const isDropped = routes.some(({ requestRules }) => requestRules?.dropped.has('depth'));
    return isDropped ? this.#route.config.requestHeaders.set['depth'] : depth;
  }

  /** Whether WebDAV is served at or below one of the paths. For `/docs`, a route `/docs/shared/**` is enough. */
  #touchesWebDav(readings: readonly CoveredPath[]): boolean {
    return readings.some(({ path }) => coverAmong(this.#webDav, withAllBelow(path)).covering.length > 0);
  }

  /**
   * Whether a reach applies to a request. `host` is the request's `Host`, or the host in the URL of its `Destination`.
   */
  #applies(reach: Reach, headers: IncomingHttpHeaders, host: string | undefined): boolean {
    return this.#routeOf(reach.route).matchesHeaders(headers) && reach.appliesAt(host, this.entry.reach);
  }

  /** Returns checks of the route itself and of all guards, for each method: a COPY also gets the checks for GET. */
  #checks(paths: readonly CoveredPath[], methods: readonly string[], applies: Applies): Check[] {
    const applying = paths.map(({ path, covering }) => ({ path, covering: covering.filter(applies) }));
    return methods.flatMap((method) => {
      const entry = this.#route;
      const checks = new Map<Reach, Check>([[this.entry.reach, { route: entry, method }]]);
      for (const { path, covering } of applying) {
        for (const reach of guardsOf({ path, covering }, method, this.entry.reach)) {
          checks.getOrInsert(reach, { route: this.#routeOf(reach.route), method, reason: { entry, path, reach } });
        }
      }
      return [...checks.values()];
    });
  }

  /**
   * COPY and MOVE replace their destination, with everything below it. So `Destination: /docs` needs what PUT and
   * DELETE need for `/docs/**`.
   */
  #checksOfDestination(destination: Destination, { method, headers }: RequestHead): Check[] {
    const paths = this.#readDestination(destination);
    const meant = this.#withoutPrefix(paths[0] ?? everyPath);
    const touched = paths
      .flatMap((path) => [path, this.#withoutPrefix(path)])
      .map((path) => coverBelow(path, this.entry));
    // With `Destination: http://b.test/x`, some servers write to `b.test`, and others to the request's own host.
    return [...new Set([headers.host, destination.host ?? headers.host])].flatMap((host) => {
      const applies: Applies = (reach) => this.#applies(reach, headers, host);
      if (!applies(this.entry.reach) || !this.#isRouted(coverOf(meant, this.entry), [method, 'PUT'], applies)) {
        throw new GrapevineError(
          'BAD_REQUEST',
          `Destination must be a plain URL for which a route accepts ${method} or PUT.`,
        );
      }
      return this.#checks(touched, [method, ...destinationMethods], applies);
    });
  }

  /** A destination without a plain path, such as `b` or `/a/../b`, is treated as if it could lead anywhere. */
  #readDestination({ path }: Destination): readonly PathPattern[] {
    if (path === undefined) return [everyPath];
    try {
      return destinationReadingsOf(path, this.#reader);
    } catch {
      return [everyPath];
    }
  }

  /**
   * The gateway does not rewrite `Destination`. But behind `/dav/**` with `rewrite: /`, an upstream that follows
   * `X-Forwarded-Prefix` reads `/dav/a` as `/a`. Returns the path without that prefix.
   */
  #withoutPrefix(sent: PathPattern): PathPattern {
    const prefix = this.entry.reach.removedPrefix ?? everyPath;
    return covers(prefix, fold(sent)) ? { ...sent, segments: sent.segments.slice(prefix.segments.length) } : sent;
  }

  /**
   * Whether a client could ask for this path directly. If no route leads to `/secret`, no guard covers it either, so
   * `/files/..%2Fsecret` has to be refused.
   */
  #isRouted({ path, covering }: CoveredPath, methods: readonly string[], applies: Applies): boolean {
    if (covers(this.entry.reach.path, path)) return true;
    return covering.some((reach) => applies(reach) && methods.some((method) => reach.opens(path, method)));
  }
}

/**
 * Returns the prefixes that any route to the entry's upstream removes. A server that knows `/api` as its public prefix
 * may remove it once more, and read `/api/admin` as `/admin`. But if all upstream paths of the entry begin with `/api`,
 * the server has such paths itself, and `/api` is no prefix to remove.
 */
function prefixesOf({ reach, all }: Entry): readonly PathPattern[] {
  return all.flatMap(({ removedPrefix }) => removedPrefix ?? []).filter((prefix) => !covers(prefix, reach.folded));
}

/**
 * Whether a guard can judge a request for this host. The service of `forwardAuth` is told the client's host. If the
 * guard is for `admin.test`, a request for `www.test` would be judged by the service's rules for the wrong host.
 */
function canAdmit(route: Route, host: string | undefined): boolean {
  return route.config.forwardAuth === undefined || route.matchesHost(hostNameOf(host));
}
