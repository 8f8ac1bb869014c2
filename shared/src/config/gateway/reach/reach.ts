import { isDeepStrictEqual } from 'node:util';
import { hostNameOf, isSameHost } from '../../../http/host-name.ts';
import { acceptedMethods, refuses } from '../all-routes.ts';
import { allMethods, type GatewayRouteConfig, usualMethods } from '../route-schema.ts';
import { covers, fold, overlaps, type PathPattern, parsePattern } from './path-pattern.ts';

/** The resources of one upstream that a route leads to or blocks: sites, methods, and paths after `rewrite`. */
export class Reach {
  readonly route: GatewayRouteConfig;
  readonly upstream: string;
  readonly path: PathPattern;
  /** `path` in all its spellings. */
  readonly folded: PathPattern;
  /** The methods that its route forwards. */
  readonly methods: ReadonlySet<string>;
  /** A route that names no methods protects all, also those that it does not forward. */
  readonly protectedMethods: ReadonlySet<string>;
  /** The values of `Host` that the upstream gets; undefined if it can get any, or is not told the client's. */
  readonly #sites: readonly string[] | undefined;
  /** The place of its route in the list. */
  readonly #position: number;
  /** The path of its route as clients write it, in all its spellings. */
  readonly #clientPath: PathPattern;

  constructor(route: GatewayRouteConfig, position: number, upstream: string, path: PathPattern) {
    this.route = route;
    this.upstream = upstream;
    this.path = path;
    this.folded = fold(path);
    this.methods = acceptedMethods(route);
    this.protectedMethods = usualMethods.every((one) => this.methods.has(one)) ? new Set(allMethods) : this.methods;
    this.#sites = sitesOf(route);
    this.#position = position;
    this.#clientPath = fold(parsePattern(route.path));
  }

  hasSite(site: string | undefined): boolean {
    if (this.#sites === undefined) return true;
    return site !== undefined && this.#sites.some((pattern) => isSameHost(pattern, site));
  }

  /** Whether its route forwards requests for all of `path`, exactly as that is spelled. */
  opens(path: PathPattern, method: string): boolean {
    return !refuses(this.route) && this.methods.has(method) && covers(this.path, path);
  }

  /** Whether both have a site and a path in common. */
  meets(other: Reach): boolean {
    const sharesSite = other.#sites?.some((site) => this.hasSite(site)) ?? true;
    return (
      (sharesSite || this.#sites?.some((site) => other.hasSite(site)) === true) && overlaps(this.folded, other.folded)
    );
  }

  /** Whether `other` covers it as a whole. The paths decide that, and only between equal ones the other conditions. */
  liesWithin(other: Reach): boolean {
    if (!covers(other.folded, this.folded)) return false;
    if (!covers(this.folded, other.folded)) return true;
    const hasMethods = this.methods.isSubsetOf(other.protectedMethods);
    const hasSites = this.#sites?.every((site) => other.hasSite(site)) ?? other.#sites === undefined;
    const hasHeaders = Object.entries(other.route.headers).every(([name, condition]) =>
      isDeepStrictEqual(condition, this.route.headers[name]),
    );
    return covers(other.path, this.path) && hasMethods && hasSites && hasHeaders;
  }

  /** Whether it is narrower than `other`, and its route gets the requests for its path instead of that one's. */
  isExceptionTo(other: Reach): boolean {
    const isHidden = other.#position < this.#position && covers(other.#clientPath, this.#clientPath);
    return !isHidden && this.liesWithin(other) && !other.liesWithin(this);
  }
}

/** Returns the site that the upstream sees in a request on this route. */
export function siteOf({ requestHeaders }: GatewayRouteConfig, clientHost: string | undefined): string | undefined {
  return hostNameOf(requestHeaders.set['host'] ?? clientHost);
}

function sitesOf(route: GatewayRouteConfig): readonly string[] | undefined {
  if (refuses(route)) return undefined;
  const fixed = siteOf(route, undefined);
  if (fixed !== undefined) return [fixed];
  return route.keepHeaders.includes('host') ? route.hosts : undefined;
}
