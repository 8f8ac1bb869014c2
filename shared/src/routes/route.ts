import type { IncomingHttpHeaders } from 'node:http';
import { acceptedMethods } from '../config/gateway/all-routes.ts';
import { covers, hasParameterAt, type PathPattern, parsePattern } from '../config/gateway/reach/path-pattern.ts';
import { hasHost } from '../config/gateway/reach/reach.ts';
import { type Rewrite, rewriteOf } from '../config/gateway/reach/rewrite.ts';
import type { GatewayRouteConfig } from '../config/gateway/route-schema.ts';
import { AddressRules } from '../http/address-rules.ts';
import { plainHeaderName } from '../http/plain-header-name.ts';
import { pathOf } from '../http/target-path.ts';

export const safeMethods = ['GET', 'HEAD', 'OPTIONS'];

/** Headers to replace or remove. */
export interface HeaderRules {
  /** Alternating names and values. */
  readonly set: readonly string[];
  /** Names to remove, including the names in `set`. In requests, a plain name stands for all its spellings. */
  readonly dropped: ReadonlySet<string>;
  /** Whether the CORS headers of a response are returned. */
  readonly keepsCors?: boolean;
}

export const noRules: HeaderRules = { set: [], dropped: new Set() };

/** What a route needs to know about the list that it is in. */
interface RoutePlace {
  /** Whether the route leads to the operator's own services. */
  readonly isExtra?: boolean;
  /**
   * The headers in which any route describes the caller or takes API keys. An upstream cannot tell by which route a
   * request came, and clients send their key to all routes, so no route forwards these headers.
   */
  readonly callerHeaders?: readonly string[];
}

/** A configured route, prepared for matching. */
export class Route {
  readonly config: GatewayRouteConfig;
  readonly name: string;
  readonly engine: GatewayRouteConfig['engine'];
  /** Where the route forwards requests. With `{upstream: shop, respond: {status: 503}}`, that is nowhere. */
  readonly upstream: string | undefined;
  /**
   * Whether the route ignores credentials, and whether it requires credentials. With `optionalToken`, the route does
   * neither.
   */
  readonly isPublic: boolean;
  readonly needsCaller: boolean;
  readonly isExtra: boolean;
  readonly addresses: AddressRules | undefined;
  readonly rewrite: Rewrite | undefined;
  /** Header rules for the route's requests and responses; undefined when there are none. */
  readonly requestRules: HeaderRules | undefined;
  readonly responseRules: HeaderRules | undefined;
  /** The names of claims, by the headers that pass the claims on; undefined when there are none. */
  readonly claimHeaders: Readonly<Record<string, string>> | undefined;
  /** Headers for every response that announce the end of this version, as alternating names and values. */
  readonly versionHeaders: readonly string[];
  /** The configured methods, and HEAD if there is GET (RFC 9110 section 9.3.2). */
  readonly methods: ReadonlySet<string>;
  readonly #path: PathPattern;
  readonly #conditions: readonly ((headers: IncomingHttpHeaders) => boolean)[];

  constructor(config: GatewayRouteConfig, { isExtra = false, callerHeaders = [] }: RoutePlace = {}) {
    this.config = config;
    this.isExtra = isExtra;
    this.name = config.name;
    this.engine = config.engine;
    this.upstream = config.respond === undefined ? config.upstream : undefined;
    this.isPublic = config.scopes === 'public' && !config.optionalToken;
    this.needsCaller = config.scopes !== 'public';
    this.addresses = config.ipAccess && new AddressRules(config.ipAccess);
    const setNames = Object.keys(config.requestHeaders.set).map(plainHeaderName);
    this.requestRules = headerRules(config.requestHeaders, setNames.concat(callerHeaders));
    this.responseRules = headerRules(config.responseHeaders);
    this.claimHeaders = Object.keys(config.claimHeaders).length === 0 ? undefined : config.claimHeaders;
    this.versionHeaders = versionHeaders(config);
    this.methods = acceptedMethods(config);
    this.#path = parsePattern(config.path);
    this.rewrite = rewriteOf(config);
    this.#conditions = Object.entries(config.headers).map(([name, condition]) => conditionOn(name, condition));
  }

  /** Whether the decoded segments match the path. */
  matchesPath(segments: readonly string[]): boolean {
    return covers(this.#path, { segments, isPrefix: false });
  }

  /** Whether the path of a target matches as it is written, without decoding. */
  matchesTarget(target: string): boolean {
    return this.matchesPath(pathOf(target).slice(1).split('/'));
  }

  /** `name` is the result of `hostNameOf`. */
  matchesHost(name: string | undefined): boolean {
    return hasHost(this.config, name);
  }

  matchesHeaders(headers: IncomingHttpHeaders): boolean {
    return this.#conditions.every((holds) => holds(headers));
  }

  /** Whether encoded slashes appear only in segments that are parameters of the path. */
  allowsSlashes(segments: readonly string[]): boolean {
    return segments.every((segment, position) => !segment.includes('/') || hasParameterAt(this.#path, position));
  }

  /**
   * Returns the scopes of which a caller needs at least one for this method; an empty list if the route is public or
   * accepts every caller.
   */
  scopesFor(method: string): readonly string[] {
    const { scopes } = this.config;
    if (typeof scopes === 'string') return [];
    const own = scopes[method as keyof typeof scopes] ?? (method === 'HEAD' ? scopes.GET : undefined);
    return [own ?? (safeMethods.includes(method) ? scopes.read : scopes.write)].flat();
  }

  /** Returns the path and query for the upstream. */
  targetFor(target: string): string {
    return this.rewrite?.apply(target) ?? target;
  }
}

type Condition = GatewayRouteConfig['headers'][string];

function conditionOn(name: string, condition: Condition): (headers: IncomingHttpHeaders) => boolean {
  if (condition === 'absent') return (headers) => headers[name] === undefined;
  if (condition === 'present') return (headers) => headers[name] !== undefined;
  if ('equals' in condition) return (headers) => String(headers[name]) === condition.equals;
  return (headers) => headers[name]?.includes(condition.contains) === true;
}

function headerRules(
  { set, remove }: GatewayRouteConfig['requestHeaders'],
  reserved: readonly string[] = [],
): HeaderRules | undefined {
  const dropped = new Set([...remove, ...reserved, ...Object.keys(set)]);
  return dropped.size === 0 ? undefined : { set: Object.entries(set).flat(), dropped };
}

/**
 * Returns headers that tell clients that they use an old version: RFC 9745 (date in seconds) and RFC 8594 (HTTP date).
 */
function versionHeaders({ deprecation }: GatewayRouteConfig): string[] {
  if (deprecation === undefined) return [];
  const { since, sunset, link } = deprecation;
  const headers = ['deprecation', `@${Date.parse(since) / 1_000}`];
  if (sunset !== undefined) headers.push('sunset', new Date(sunset).toUTCString());
  if (link !== undefined) headers.push('link', `<${link}>; rel="deprecation"`);
  return headers;
}
