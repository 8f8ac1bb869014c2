import { isDeepStrictEqual } from 'node:util';
import { hostNameOf, isSameHost } from '../../../http/host-name.ts';
import { acceptedMethods } from '../all-routes.ts';
import { allMethods, usualMethods, webDavMethods } from '../methods.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { covers, fold, overlaps, type PathPattern, parsePattern } from './path-pattern.ts';
import { rewriteOf } from './rewrite.ts';

/** A route with its place in the list of routes. */
export interface PlacedRoute {
  readonly route: GatewayRouteConfig;
  readonly position: number;
}

/** The resources of one upstream that a route leads to or blocks: sites, methods, and paths after `rewrite`. */
export class Reach {
  readonly route: GatewayRouteConfig;
  /** The place of its route in the list. */
  readonly position: number;
  /** Whether a block closes it. Its hosts are then those that clients name, such as `www.test`, and no sites. */
  readonly isBlock: boolean;
  /** The path of its route as clients write it, in all its spellings. */
  readonly clientPath: PathPattern;
  readonly upstream: string;
  readonly path: PathPattern;
  /** `path` in all its spellings. */
  readonly folded: PathPattern;
  /** The paths that begin with what its route's `rewrite` removes, in all their spellings. */
  readonly removedPrefix: PathPattern | undefined;
  /** The methods that its route forwards. */
  readonly methods: ReadonlySet<string>;
  /** A route that names no methods protects all, also those that it does not forward. */
  readonly protectedMethods: ReadonlySet<string>;
  /** Whether its route forwards a method of WebDAV. */
  readonly isWebDav: boolean;
  /** What its route does with `Host`. */
  readonly #host: 'keeps' | 'sets' | 'drops';
  /** The values of `Host` that the upstream gets; undefined if it can get any, or is not told the client's. */
  readonly #sites: readonly string[] | undefined;

  constructor({ route, position }: PlacedRoute, upstream: string, path: PathPattern, { isBlock = false } = {}) {
    this.route = route;
    this.isBlock = isBlock;
    this.upstream = upstream;
    this.path = path;
    this.folded = fold(path);
    const prefix = rewriteOf(route)?.prefix;
    this.removedPrefix = prefix === undefined ? undefined : fold(parsePattern(`${prefix}/**`));
    this.methods = acceptedMethods(route);
    this.protectedMethods = usualMethods.every((one) => this.methods.has(one)) ? new Set(allMethods) : this.methods;
    this.isWebDav = !isBlock && webDavMethods.some((method) => this.methods.has(method));
    this.#host = hostHandlingOf(route);
    this.#sites = isBlock ? undefined : sitesOf(route);
    this.position = position;
    this.clientPath = fold(parsePattern(route.path));
  }

  hasSite(site: string | undefined): boolean {
    if (this.#sites === undefined) return true;
    return site !== undefined && this.#sites.some((pattern) => isSameHost(pattern, site));
  }

  /**
   * Whether its rules apply to the requests of `entry` for any host. Two routes that treat `Host` alike show that the
   * upstream tells sites apart, and so do two with the same paths. Otherwise it may ignore `Host`.
   */
  guardsAllSitesOf(entry: Reach): boolean {
    const hasSamePaths = covers(this.folded, entry.folded) && covers(entry.folded, this.folded);
    return this.#sites === undefined || (this.#host !== entry.#host && !hasSamePaths);
  }

  /** Whether its route leads to all of `path`, exactly as that is spelled: `/a/**` opens `/a/b`, but not `/A/b`. */
  opens(path: PathPattern, method: string): boolean {
    return this.route.upstream !== undefined && this.methods.has(method) && covers(this.path, path);
  }

  /** Whether `other` may guard some of its resources. */
  meets(other: Reach): boolean {
    if (!overlaps(this.folded, other.folded)) return false;
    if (this.#sites === undefined || other.guardsAllSitesOf(this)) return true;
    return this.#sites.some((site) => other.hasSite(site)) || other.#sites?.some((site) => this.hasSite(site)) === true;
  }

  /** Whether `other` covers it as a whole. The paths decide that, and only between equal ones the other conditions. */
  liesWithin(other: Reach): boolean {
    if (!covers(other.folded, this.folded)) return false;
    if (!covers(this.folded, other.folded)) return true;
    const hasMethods = this.methods.isSubsetOf(other.protectedMethods);
    const hasHeaders = Object.entries(other.route.headers).every(([name, condition]) =>
      isDeepStrictEqual(condition, this.route.headers[name]),
    );
    return covers(other.path, this.path) && hasMethods && other.#hasAllSitesOf(this) && hasHeaders;
  }

  /** Whether it is narrower than `other`, and gets the requests for its path instead of that one, on all its sites. */
  isExceptionTo(other: Reach): boolean {
    const isHidden = other.position < this.position && covers(other.clientPath, this.clientPath);
    return !isHidden && this.#hasAllSitesOf(other) && this.liesWithin(other) && !other.liesWithin(this);
  }

  #hasAllSitesOf(other: Reach): boolean {
    return other.#sites?.every((site) => this.hasSite(site)) ?? this.#sites === undefined;
  }
}

/** Returns the site that the upstream sees in a request on this route. */
export function siteOf({ requestHeaders }: GatewayRouteConfig, clientHost: string | undefined): string | undefined {
  return hostNameOf(requestHeaders.set['host'] ?? clientHost);
}

function hostHandlingOf({ requestHeaders, keepHeaders }: GatewayRouteConfig): 'keeps' | 'sets' | 'drops' {
  if (requestHeaders.set['host'] !== undefined) return 'sets';
  return keepHeaders.includes('host') ? 'keeps' : 'drops';
}

function sitesOf(route: GatewayRouteConfig): readonly string[] | undefined {
  const fixed = siteOf(route, undefined);
  if (fixed !== undefined) return [fixed];
  return route.keepHeaders.includes('host') ? route.hosts : undefined;
}
