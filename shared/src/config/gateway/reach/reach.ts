import { isDeepStrictEqual } from 'node:util';
import { hostNameOf, isSameHost } from '../../../http/host-name.ts';
import { acceptedMethods, refuses, saysAbsent } from '../all-routes.ts';
import { allMethods, usualMethods, webDavMethods } from '../methods.ts';
import type { GatewayRouteConfig } from '../route-schema.ts';
import { covers, fold, overlaps, type PathPattern, parsePattern } from './path-pattern.ts';
import { rewriteOf } from './rewrite.ts';

/** A route with its position in the list of routes. */
export interface PlacedRoute {
  readonly route: GatewayRouteConfig;
  readonly position: number;
}

/**
 * The resources of one upstream that a route leads to or blocks: sites, methods, and paths after `rewrite`. The route
 * `/staff/**` with `rewrite: /admin` has the reach `/admin/**`. A *site* is a value of `Host` that the upstream gets.
 */
export class Reach {
  readonly route: GatewayRouteConfig;
  /** The position of the reach's route in the list. */
  readonly position: number;
  /**
   * Whether the reach comes from a block. A block sends no `Host` to an upstream, so its `hosts` are compared with the
   * client's `Host`.
   */
  readonly isBlock: boolean;
  /** The path of the reach's route before `rewrite`, folded: `/staff/**` in the example. */
  readonly clientPath: PathPattern;
  readonly upstream: string;
  /** The path after `rewrite`: `/admin/**` in the example. */
  readonly path: PathPattern;
  /** `path` after `fold`, to compare it with any spelling. */
  readonly folded: PathPattern;
  /** `/api/**`, folded, if the `rewrite` of the reach's route removes `/api` and changes nothing else. */
  readonly removedPrefix: PathPattern | undefined;
  /** The methods that the reach's route forwards. */
  readonly methods: ReadonlySet<string>;
  /**
   * The methods that the reach guards. If its route has the default `methods`, the reach guards all methods, so that
   * PROPFIND is no way around the guard.
   */
  readonly protectedMethods: ReadonlySet<string>;
  /** Whether the reach's route forwards a method of WebDAV. */
  readonly isWebDav: boolean;
  /**
   * Whether the requests that this reach guards get the error response of the reach's route. That is false for a
   * protected 410 for `/v1/**` with `rewrite: /` and no upstream, which says only that `/v1` is gone. Other routes to
   * the same paths get the rules of that route, but not the 410.
   */
  readonly refuses: boolean;
  /**
   * Whether the reach's route `keeps` the client's `Host`, `sets` a fixed `Host`, or `drops` the client's `Host` for
   * the upstream's address.
   */
  readonly #host: 'keeps' | 'sets' | 'drops';
  /**
   * The route's `hosts` if the route keeps `Host`, or the `Host` that the route sets. Undefined stands for all sites.
   */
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
    this.refuses = refuses(route) && (isBlock || route.upstream !== undefined || !saysAbsent(route));
    this.#host = hostHandlingOf(route);
    this.#sites = isBlock ? undefined : sitesOf(route);
    this.position = position;
    this.clientPath = fold(parsePattern(route.path));
  }

  /** Whether this reach applies to a request on `entry` for which the client names `host`, such as `www.test:8080`. */
  appliesAt(host: string | undefined, entry: Reach): boolean {
    if (this.isBlock) return hasHost(this.route, hostNameOf(host));
    return this.guardsAllSitesOf(entry) || this.#hasSite(siteOf(entry.route, host));
  }

  #hasSite(site: string | undefined): boolean {
    if (this.#sites === undefined) return true;
    return site !== undefined && this.#sites.some((pattern) => isSameHost(pattern, site));
  }

  /**
   * Whether this reach guards the requests of `entry` whatever their host is. Take `/admin/**` for `admin.test`, which
   * keeps `Host`. If `entry` keeps `Host` too, the upstream can tell the sites apart, so `www.test/admin` is not
   * guarded. If `entry` drops or sets `Host`, the upstream may serve the same site to both, so all hosts are guarded.
   *
   * Two routes with the same path, such as `/**` for each of two hosts, are always treated as two sites. Otherwise one
   * route would close the other entirely.
   */
  guardsAllSitesOf(entry: Reach): boolean {
    const hasSamePaths = covers(this.folded, entry.folded) && covers(entry.folded, this.folded);
    return this.#sites === undefined || (this.#host !== entry.#host && !hasSamePaths);
  }

  /**
   * Whether the reach's route leads to all of `path`, exactly as `path` is spelled: `/a/**` opens `/a/b`, but not
   * `/A/b`.
   */
  opens(path: PathPattern, method: string): boolean {
    return this.route.upstream !== undefined && this.methods.has(method) && covers(this.path, path);
  }

  /**
   * Whether this reach can be an exception for the requests of `entry`. A route for `demo.test` that drops `Host` opens
   * its path on the upstream's default site. It does not open the site that `entry` names by keeping or setting `Host`.
   */
  opensSitesOf(entry: Reach): boolean {
    return this.route.hosts === undefined || this.#host !== 'drops' || entry.#host === 'drops';
  }

  /** Whether the two reaches share a path and a site, as `/users/{id}` and `/users/me/**` do if neither has `hosts`. */
  meets(other: Reach): boolean {
    if (!overlaps(this.folded, other.folded)) return false;
    if (this.#sites === undefined || other.guardsAllSitesOf(this)) return true;
    return (
      this.#sites.some((site) => other.#hasSite(site)) || other.#sites?.some((site) => this.#hasSite(site)) === true
    );
  }

  /**
   * Whether `other` covers this reach as a whole. A narrower path is enough: `/login` lies within `POST /**`. With
   * equal paths, `other` must also have all methods and sites of this reach, and no additional conditions: `/**` does
   * not lie within `POST /**`.
   */
  liesWithin(other: Reach): boolean {
    if (!covers(other.folded, this.folded)) return false;
    if (!covers(this.folded, other.folded)) return true;
    const hasMethods = this.methods.isSubsetOf(other.protectedMethods);
    const hasHeaders = Object.entries(other.route.headers).every(([name, condition]) =>
      isDeepStrictEqual(condition, this.route.headers[name]),
    );
    return covers(other.path, this.path) && hasMethods && other.#hasAllSitesOf(this) && hasHeaders;
  }

  /**
   * Whether this reach opens a part of `other` on purpose, as `/admin/login` above `/admin/**` does. This reach is no
   * exception if its route is listed below the route of `other`, which then gets all the requests, or if this reach is
   * missing one of the sites of `other`.
   */
  isExceptionTo(other: Reach): boolean {
    const isHidden = other.position < this.position && covers(other.clientPath, this.clientPath);
    return !isHidden && this.#hasAllSitesOf(other) && this.liesWithin(other) && !other.liesWithin(this);
  }

  #hasAllSitesOf(other: Reach): boolean {
    return other.#sites?.every((site) => this.#hasSite(site)) ?? this.#sites === undefined;
  }
}

/** Whether a route is for the client's host. `name` is the result of `hostNameOf`. */
export function hasHost({ hosts }: GatewayRouteConfig, name: string | undefined): boolean {
  return hosts === undefined || (name !== undefined && hosts.some((pattern) => isSameHost(pattern, name)));
}

/** Returns the site of a request on this route: the `Host` that the route sets, or else the client's `Host`. */
function siteOf({ requestHeaders }: GatewayRouteConfig, clientHost: string | undefined): string | undefined {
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
