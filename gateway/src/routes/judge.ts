import type { IncomingHttpHeaders } from 'node:http';
import { refuses } from '@grapevine/shared/config/gateway/all-routes.ts';
import type { UpstreamLists } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import { leadsToBffApi } from '@grapevine/shared/config/gateway/bff-routes.ts';
import { allReaches } from '@grapevine/shared/config/gateway/reach/all-reaches.ts';
import {
  type ClaimedPath,
  claimsOn,
  type Entry,
  guardsOf,
  rivalsOf,
} from '@grapevine/shared/config/gateway/reach/guards.ts';
import {
  covers,
  fold,
  type PathPattern,
  parsePattern,
  withAllBelow,
} from '@grapevine/shared/config/gateway/reach/path-pattern.ts';
import { type Reach, siteOf } from '@grapevine/shared/config/gateway/reach/reach.ts';
import type { GatewayRouteConfig } from '@grapevine/shared/config/gateway/route-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hostNameOf } from '@grapevine/shared/http/host-name.ts';
import { type PathReader, type Reading, readingsOf } from './readings.ts';
import { ambiguousPath } from './request-target.ts';
import type { Route } from './route.ts';
import { type Check, ownVerdict, Verdict } from './verdict.ts';
import { type Destination, destinationOf, methodsOnTarget, reachesBelow, webDavMethods } from './web-dav.ts';

/** A way to read a path, with the routes that may guard it. */
export type ClaimedReading = ClaimedPath & Reading;

/** Whether a reach counts for the host and the headers of a request. */
type Applies = (reach: Reach) => boolean;

interface JudgedRequest {
  readonly method: string;
  readonly headers: IncomingHttpHeaders;
}

/** What a judge needs to know about the table that its route is in. */
interface Surroundings {
  /** All reaches on the route's upstream. */
  readonly neighbours: readonly Reach[];
  readonly reader: PathReader;
  routeOf(config: GatewayRouteConfig): Route;
}

/** Returns a judge for each route that has an upstream. */
export function judgesOf(routes: readonly Route[], upstreams: UpstreamLists): ReadonlyMap<Route, Judge> {
  const byConfig = new Map(routes.map((route) => [route.config, route]));
  // biome-ignore lint/style/noNonNullAssertion: all reaches are made from these routes.
  const routeOf = (config: GatewayRouteConfig): Route => byConfig.get(config)!;
  const isBffApi = leadsToBffApi(upstreams);
  const judges = new Map<Route, Judge>();
  for (const neighbours of Map.groupBy(allReaches([...byConfig.keys()]), ({ upstream }) => upstream).values()) {
    for (const reach of neighbours.filter(({ route }) => !refuses(route))) {
      // For a BFF, a topic such as `a/presence` is a name, and no other path.
      const reader = reach.route.rawPaths ? 'raw' : isBffApi(reach) ? 'exact' : 'unknown';
      const route = routeOf(reach.route);
      judges.set(route, new Judge(route, reach, { neighbours, reader, routeOf }));
    }
  }
  return judges;
}

/** Finds the resources that the requests on one route name at its upstream, and from their guards the verdict. */
export class Judge {
  readonly #route: Route;
  readonly #entry: Entry;
  readonly #surroundings: Surroundings;
  readonly #hasWebDav: boolean;

  constructor(route: Route, reach: Reach, surroundings: Surroundings) {
    const { neighbours } = surroundings;
    this.#route = route;
    this.#entry = { reach, neighbours, rivals: rivalsOf(reach, neighbours) };
    this.#surroundings = surroundings;
    this.#hasWebDav = neighbours.some(
      (other) =>
        webDavMethods.some((method) => other.methods.has(method)) && !refuses(other.route) && reach.meets(other),
    );
  }

  /** Returns what the upstream may make of a client's path. That holds for every request with this path. */
  read(clientPath: string): readonly ClaimedReading[] {
    return this.#read(this.#route.targetFor(clientPath));
  }

  /** `readings` is what `read` has returned for the request. Throws `BAD_REQUEST` if it leads where no route does. */
  verdictOn({ method, headers }: JudgedRequest, readings: readonly ClaimedReading[]): Verdict {
    const isDeep = reachesBelow(method, headers, this.#hasWebDav);
    const applies: Applies = (reach) => this.#applies(reach, headers, headers.host);
    const isUndisputed = ({ claims, hasClimbed }: ClaimedReading): boolean => !hasClimbed && !claims.some(applies);
    if (!isDeep && readings.every(isUndisputed)) return ownVerdict(this.#route, method);

    if (readings.some((reading) => reading.hasClimbed && !this.#isRouted(reading, [method], applies))) {
      throw new GrapevineError('BAD_REQUEST', 'The path contains an encoded .. that leads to a path without a route.');
    }
    const touched = isDeep ? readings.map((reading) => this.#withAllBelow(reading)) : readings;
    const checks = this.#checks(touched, methodsOnTarget(method), applies);
    const destination = destinationOf(method, headers);
    if (destination !== undefined) checks.push(...this.#checksOfDestination(destination, { method, headers }));

    const block = checks.find(({ route }) => refuses(route.config));
    return block === undefined ? new Verdict(this.#route, checks) : ownVerdict(block.route, method);
  }

  #read(target: string): readonly ClaimedReading[] {
    return readingsOf(target, this.#surroundings.reader).map(({ path, hasClimbed }) => ({
      path,
      hasClimbed,
      claims: claimsOn(path, this.#entry),
    }));
  }

  #claimed(path: PathPattern): ClaimedPath {
    return { path, claims: claimsOn(path, this.#entry) };
  }

  #withAllBelow({ path }: ClaimedPath): ClaimedPath {
    return this.#claimed(withAllBelow(path));
  }

  /** Whether the conditions of a reach hold for a request with these headers, which names a resource of `host`. */
  #applies(reach: Reach, headers: IncomingHttpHeaders, host: string | undefined): boolean {
    const route = this.#surroundings.routeOf(reach.route);
    if (!route.matchesHeaders(headers)) return false;
    // A block knows no upstream, so its hosts are those that clients name.
    if (refuses(route.config)) return route.matchesHost(hostNameOf(host));
    return reach.hasSite(siteOf(this.#route.config, host));
  }

  /** Returns the route itself and all guards, for each method. */
  #checks(paths: readonly ClaimedPath[], methods: readonly string[], applies: Applies): Check[] {
    const applying = paths.map(({ path, claims }) => ({ path, claims: claims.filter(applies) }));
    return methods.flatMap((method) => {
      const guards = applying.flatMap((claimed) => guardsOf(claimed, method));
      const routes = new Set([this.#route, ...guards.map(({ route }) => this.#surroundings.routeOf(route))]);
      return [...routes].map((route) => ({ route, method }));
    });
  }

  /** COPY and MOVE replace their destination, with everything below it. */
  #checksOfDestination(destination: Destination, { method, headers }: JudgedRequest): Check[] {
    const methods = [method, 'PUT'];
    const asSent = this.#readDestination(destination.path);
    const meant = this.#withoutPrefix(asSent);
    // Some servers ignore the host in its URL.
    return [...new Set([headers.host, destination.host ?? headers.host])].flatMap((host) => {
      const applies: Applies = (reach) => this.#applies(reach, headers, host);
      if (!applies(this.#entry.reach) || !this.#isRouted(meant, methods, applies)) {
        throw new GrapevineError('BAD_REQUEST', `No route accepts ${method} or PUT for the URL in Destination.`);
      }
      return this.#checks([this.#withAllBelow(asSent), this.#withAllBelow(meant)], methods, applies);
    });
  }

  #readDestination(path: string): ClaimedPath {
    try {
      const [reading, ...others] = this.#read(path);
      if (reading !== undefined && others.length === 0) return reading;
      throw ambiguousPath('an encoded slash or dot segment');
    } catch (error) {
      throw new GrapevineError('BAD_REQUEST', `Destination is ambiguous. ${(error as Error).message}`);
    }
  }

  /** The upstream gets `Destination` unchanged, but one that follows `X-Forwarded-Prefix` removes that itself. */
  #withoutPrefix(sent: ClaimedPath): ClaimedPath {
    const prefix = parsePattern(`${this.#route.rewrite?.prefix ?? ''}/**`);
    if (!covers(fold(prefix), fold(sent.path))) return sent;
    return this.#claimed({ ...sent.path, segments: sent.path.segments.slice(prefix.segments.length) });
  }

  /** Whether a client could ask for this path directly. What no route leads to is closed to everyone. */
  #isRouted({ path: { segments }, claims }: ClaimedPath, methods: readonly string[], applies: Applies): boolean {
    const path = { segments, isPrefix: false };
    if (covers(this.#entry.reach.path, path)) return true;
    return claims.some((reach) => applies(reach) && methods.some((method) => reach.opens(path, method)));
  }
}
