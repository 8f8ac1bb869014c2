import { isConfidential } from '../config/gateway/all-routes.ts';
import type { RuleOption } from '../config/gateway/option-kinds.ts';
import type { PathPattern } from '../config/gateway/reach/path-pattern.ts';
import type { Reach } from '../config/gateway/reach/reach.ts';
import type { ForwardAuthConfig } from '../config/gateway/route-schema.ts';
import type { AddressRules } from '../http/address-rules.ts';
import { type HeaderRules, noRules, type Route } from './route.ts';

/** A route whose rules apply to a request, and the method for which the rules apply. */
export interface Check {
  readonly route: Route;
  readonly method: string;
  /** Why the route guards the request. Undefined for a route that matches the request itself. */
  readonly reason?: GuardReason;
}

export interface GuardReason {
  /** The route that matches the request. */
  readonly entry: Route;
  /** A path of the upstream that the request names. */
  readonly path: PathPattern;
  /** The reach of the guard at that upstream. The reach overlaps `path`. */
  readonly reach: Reach;
}

/** The method that a POST stands for, according to headers such as `X-HTTP-Method-Override`. */
export interface MethodOverride {
  /** The method in capitals. */
  readonly method: string;
  /** The values of these headers, by their plain names. */
  readonly headers: ReadonlyMap<string, string>;
}

/**
 * The rules for one request: the rules of the route that handles it, and of all routes that guard one of its resources.
 * Steps take rules from here, and never from a route.
 */
export class Verdict implements Record<RuleOption, unknown> {
  /** The route that handles the request. */
  readonly route: Route;
  readonly checks: readonly Check[];
  /**
   * The names of the guards, for the access log; undefined if there are none. A block that guards the request is among
   * the guards.
   */
  readonly guardNames: readonly string[] | undefined;
  /** The override that the upstream gets. `checks` include the checks for its method. */
  readonly override: MethodOverride | undefined;
  /** The caller needs one scope of each list that is not empty. */
  readonly scopes: readonly (readonly string[])[];
  /** Whether credentials are required, and whether credentials are ignored. With `optionalToken`, neither is true. */
  readonly needsCaller: boolean;
  readonly isPublic: boolean;
  /** The services that must all admit the request: the route's service, and then the services of its guards. */
  readonly forwardAuth: readonly ForwardAuthConfig[];
  readonly apiKeyHeader: string | undefined;
  /**
   * Whether a session alone admits links and forms. That is false as soon as one of the routes relies on the header
   * `Grapevine-Session`.
   */
  readonly pages: boolean;
  readonly ipAccess: readonly AddressRules[];
  /** The routes that must all allow an origin. */
  readonly cors: readonly Route[];
  /** Whether all routes in `cors` leave CORS to the upstream. */
  readonly leavesCorsToUpstream: boolean;
  /** The routes whose rates count the request. */
  readonly rate: readonly Route[];
  /** The route with the fewest slots for open requests. The request takes one of these slots. */
  readonly maxInFlight: Route;
  readonly cache: boolean;
  /** The header rules of the route itself. Headers that a guard sets or removes are dropped too. */
  readonly requestHeaders: HeaderRules | undefined;
  readonly responseHeaders: HeaderRules | undefined;
  readonly #guardedBodyBytes: number;

  /** `checks` include the checks of `route`. */
  constructor(route: Route, checks: readonly Check[], override?: MethodOverride) {
    const all = [...new Set([route, ...checks.map((check) => check.route)])];
    const guards = all.slice(1);
    const withCredentials = all.filter(({ isPublic }) => !isPublic);

    this.route = route;
    this.checks = checks;
    const guardNames = new Set(guardsAmong(checks, route).map((check) => check.route.name));
    this.guardNames = guardNames.size === 0 ? undefined : [...guardNames];
    this.override = override;
    this.scopes = checks.map((check) => check.route.scopesFor(check.method));
    this.needsCaller = all.some(({ needsCaller }) => needsCaller);
    this.isPublic = route.isPublic && !this.needsCaller;
    this.forwardAuth = distinct(all.flatMap(({ config }) => config.forwardAuth ?? []));
    this.apiKeyHeader = all.find(({ config }) => config.apiKeyHeader !== undefined)?.config.apiKeyHeader;
    this.pages = withCredentials.length > 0 && withCredentials.every(({ config }) => config.pages);
    this.ipAccess = all.flatMap(({ addresses }) => addresses ?? []);
    this.cors = [route, ...guards.filter(({ config }) => isConfidential(config) || config.cors !== undefined)];
    this.leavesCorsToUpstream = this.cors.every(({ config }) => config.cors === 'upstream');
    this.rate = [...guards, route].filter(({ config }) => config.rate !== undefined);
    this.maxInFlight = all.reduce((fewest, one) => (slotsOf(one) < slotsOf(fewest) ? one : fewest));
    this.#guardedBodyBytes = Math.min(...guards.map(({ config }) => config.maxBodyBytes ?? Infinity));
    this.cache = route.config.cache && guards.every(({ config }) => config.cache || !isConfidential(config));
    this.requestHeaders = alsoDropping(
      route.requestRules,
      guards.flatMap(({ requestRules }) => [...(requestRules?.dropped ?? [])]),
    );
    const responseHeaders = alsoDropping(
      route.responseRules,
      guards.flatMap(({ config }) => config.responseHeaders.remove),
    );
    this.responseHeaders = this.leavesCorsToUpstream
      ? { ...noRules, ...responseHeaders, keepsCors: true }
      : responseHeaders;
  }

  /**
   * Returns the largest body size that the route and its guards allow. `usual` applies if the route has no limit of its
   * own.
   */
  maxBodyBytes(usual: number): number {
    return Math.min(this.route.config.maxBodyBytes ?? usual, this.#guardedBodyBytes);
  }
}

/** Returns the checks of a verdict that come from guards, or from the route for the method of an override. */
export function guardsAmong(checks: readonly Check[], route: Route): readonly Check[] {
  return checks.filter((check) => check.reason !== undefined || check.route !== route);
}

/** The verdicts without guards, by route and method. Nearly all requests have no guard, and share these verdicts. */
const ownVerdicts = new WeakMap<Route, Map<string, Verdict>>();

/** Returns the verdict on a request to which only the rules of its own route apply. */
export function ownVerdict(route: Route, method: string): Verdict {
  return ownVerdicts
    .getOrInsertComputed(route, () => new Map())
    .getOrInsertComputed(method, () => new Verdict(route, [{ route, method }]));
}

function distinct(services: readonly ForwardAuthConfig[]): readonly ForwardAuthConfig[] {
  return [...new Map(services.map((service) => [JSON.stringify(service), service])).values()];
}

function slotsOf({ config }: Route): number {
  return config.maxInFlight ?? Infinity;
}

function alsoDropping(rules: HeaderRules | undefined, names: readonly string[]): HeaderRules | undefined {
  if (names.length === 0) return rules;
  const { set, dropped } = rules ?? noRules;
  return { set, dropped: new Set([...dropped, ...names]) };
}
