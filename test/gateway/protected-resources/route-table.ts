/** The part of the configuration that the test generates, and what the manual says about its plain requests. */
import { matches, outerPattern } from './patterns.ts';
import { defaultSite, type Path } from './site-map.ts';

export interface Cors {
  readonly origins: readonly string[];
}

export interface HeaderRules {
  readonly set?: { readonly host?: string; readonly depth?: string };
  readonly remove?: readonly string[];
}

export interface Route {
  readonly name: string;
  readonly path: string;
  readonly scopes: string;
  readonly rewrite?: string;
  readonly hosts?: readonly string[];
  readonly methods?: readonly string[];
  readonly keepHeaders?: readonly ['host'];
  readonly requestHeaders?: HeaderRules;
  readonly respond?: { readonly status: number };
  readonly ipAccess?: { readonly allow: readonly string[] } | { readonly deny: readonly string[] };
  readonly cors?: Cors | 'upstream';
  readonly rawPaths?: true;
  readonly engine?: 'dispatch';
  readonly webSockets?: true;
  readonly cache?: true;
  /** Such a route also lists the defaults that the oracle has to know. */
  readonly transparent?: true;
  readonly forwardAuth?: { readonly path: '/members' | '/everyone'; readonly copyHeaders: readonly string[] };
}

/** A route as the gateway gets it. */
export interface ConfiguredRoute extends Omit<Route, 'keepHeaders' | 'requestHeaders' | 'forwardAuth'> {
  readonly upstream?: 'app' | 'web' | undefined;
  readonly keepHeaders?: Route['keepHeaders'] | undefined;
  readonly requestHeaders?: object;
  readonly forwardAuth?: object;
}

export interface RouteTable {
  readonly routes: readonly Route[];
  readonly cors?: Cors;
}

/** The test connects from this network. */
export const ownNetwork = '127.0.0.0/8';

/** The methods that a route accepts if it names none. */
export const usualMethods = ['GET', 'HEAD', 'POST', 'PUT', 'PATCH', 'DELETE', 'OPTIONS'];

/** Each route tells the server its name, so the oracle need not guess which route a spelling matches. */
export function configured(route: Route): ConfiguredRoute {
  if (isBlock(route)) return route;
  const set = { ...route.requestHeaders?.set, 'x-route': route.name };
  const { keepHeaders, forwardAuth, ...others } = route;
  return {
    ...others,
    upstream: 'app',
    requestHeaders: { ...route.requestHeaders, set },
    ...(!route.transparent && { keepHeaders }),
    ...(forwardAuth && { forwardAuth: { ...forwardAuth, upstream: 'mobile', timeoutMs: 30_000 } }),
  };
}

export function isBlock(route: Route): boolean {
  return route.respond !== undefined;
}

/** Whether the route refuses the test, which has no credential. */
export function isProtected(route: Route): boolean {
  return isBlock(route) || route.scopes !== 'public' || excludesOwnAddress(route) || isForMembers(route);
}

export function isForMembers({ forwardAuth }: Route): boolean {
  return forwardAuth?.path === '/members';
}

export function copiesUser({ forwardAuth }: Route): boolean {
  return forwardAuth !== undefined && forwardAuth.copyHeaders.length > 0;
}

export function changesDepth({ requestHeaders }: Route): boolean {
  return requestHeaders?.set?.depth !== undefined || requestHeaders?.remove?.includes('depth') === true;
}

export function excludesOwnAddress({ ipAccess }: Route): boolean {
  if (ipAccess === undefined) return false;
  return 'allow' in ipAccess ? !ipAccess.allow.includes(ownNetwork) : ipAccess.deny.includes(ownNetwork);
}

/** Whether the route's rules are meant for `method`. Without `methods`, they are meant for all. */
export function standsForMethod({ methods }: Route, method: string): boolean {
  return methods === undefined || methods.includes(method) || (method === 'HEAD' && methods.includes('GET'));
}

export function servesHost({ hosts }: Route, host: string): boolean {
  return hosts === undefined || hosts.includes(host);
}

/** Whether the upstream gets a `Host` by which it can tell its sites apart. */
export function passesHost(route: Route): boolean {
  return route.keepHeaders !== undefined || route.requestHeaders?.set?.host !== undefined;
}

/** Returns the site to which the route sends a request for the site `host`. */
export function siteBehind(route: Route, host: string): string {
  return route.keepHeaders === undefined ? (route.requestHeaders?.set?.host ?? defaultSite) : host;
}

/** Returns the route that handles a plain request: the first whose host, path and method match. */
export function firstMatch(routes: readonly Route[], host: string, path: Path, method: string): Route | undefined {
  return routes.find(
    (route) =>
      servesHost(route, host) &&
      matches(outerPattern(route), path) &&
      (route.methods === undefined ? usualMethods.includes(method) : standsForMethod(route, method)),
  );
}
