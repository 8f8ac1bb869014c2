/** Says what the gateway's routes would do with one request. Uses the same table that judges real requests. */
import { validateHeaderName } from 'node:http';
import { addedRules } from '@grapevine/shared/config/gateway/reach/guard-warnings.ts';
import { formatPattern } from '@grapevine/shared/config/gateway/reach/path-pattern.ts';
import type { Config } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { isValidHost } from '@grapevine/shared/http/host-name.ts';
import { GuardRefusal } from '@grapevine/shared/routes/judge.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import { isDevelopment, type RoutedRequest, RouteTable } from '@grapevine/shared/routes/route-table.ts';
import { type Check, guardsAmong, type Verdict } from '@grapevine/shared/routes/verdict.ts';
import { InvalidArgumentError } from 'commander';
import { addHeader } from '../terminal/header-option.ts';

export interface ParsedUrl {
  readonly host: string;
  /** Path and query, exactly as they were written. */
  readonly target: string;
}

export interface Explanation {
  /** The route that matches the request, and what it needs. Both are absent if no route accepts the request. */
  readonly route?: string;
  readonly needs?: readonly string[];
  /** Where that route leads; absent if it has no upstream. */
  readonly upstream?: { readonly name: string; readonly path: string } | undefined;
  readonly guards: readonly ExplainedGuard[];
  readonly result: string;
}

interface ExplainedGuard {
  readonly route: string;
  readonly needs: readonly string[];
  /** The status of the guard's fixed response, if the request gets that response. */
  readonly responds: number | undefined;
  readonly reason: string;
}

/** `needsOf` puts these options into words. A guard's other rules are only named. */
const describedRules = ['scopes', 'forwardAuth', 'ipAccess'];

/** `URL` would resolve `..` and encode characters, and so hide the spelling that the user asks about. */
export function parseUrl(text: string): ParsedUrl {
  const [whole, host = 'localhost', target = '/'] = /^(?:https?:\/\/([^/]*))?(\/[^#]*)?(?:#.*)?$/i.exec(text) ?? [];
  if (whole === undefined || !isValidHost(host)) {
    throw new InvalidArgumentError(
      'Expected a URL such as https://shop.example/users/me, or a path such as /users/me.',
    );
  }
  return { host, target };
}

export function parseMethod(text: string): string {
  if (!/^[a-z-]+$/i.test(text)) throw new InvalidArgumentError('Expected a method such as DELETE.');
  return text.toUpperCase();
}

/** Adds a `--header` to the earlier headers, as an HTTP server would: the values of a repeated name form one list. */
export function addRequestHeader(text: string, headers: Readonly<Record<string, string>> = {}): Record<string, string> {
  const [written = '', value = ''] = Object.entries(addHeader(text)).flat();
  const name = written.toLowerCase();
  try {
    validateHeaderName(name);
  } catch {
    throw new InvalidArgumentError('Expected name=value, such as Depth=1.');
  }
  return { ...headers, [name]: Object.hasOwn(headers, name) ? `${headers[name]}, ${value.trim()}` : value.trim() };
}

export function explainRequest(
  config: Config,
  { host, target }: ParsedUrl,
  method = 'GET',
  headers: Readonly<Record<string, string>> = {},
): Explanation {
  const table = new RouteTable(config.gateway, { development: isDevelopment(config) });
  const request = { method, url: target, headers: { host, ...headers } };
  try {
    const match = table.find(request);
    if ('route' in match) return explain(request, match.route, match.checks, resultOf(match));
    if (match.otherMethods.length === 0) return { guards: [], result: '404 NOT_FOUND: No route has this path.' };
    const names = match.otherMethods.map(({ name }) => name).join(', ');
    return { guards: [], result: `405 METHOD_NOT_ALLOWED: The routes for this path (${names}) lack ${method}.` };
  } catch (error) {
    if (!(error instanceof GrapevineError)) throw error;
    const result = `${error.status} ${error.code}: ${error.message}`;
    if (error instanceof GuardRefusal) return explain(request, error.check.route, [error.check], result);
    return { guards: [], result };
  }
}

export function explanationLines({ route, needs = [], upstream, guards, result }: Explanation): readonly string[] {
  const withNeeds = (name: string, all: readonly string[]): string =>
    `${name}, needs ${all.join(' and ') || 'nothing'}`;
  const effectOf = (guard: ExplainedGuard): string =>
    guard.responds === undefined
      ? withNeeds(guard.route, guard.needs)
      : `${guard.route}, responds with ${guard.responds}`;
  return [
    ...(route === undefined ? [] : [`route     ${withNeeds(route, needs)}`]),
    ...(upstream === undefined ? [] : [`upstream  ${upstream.name}, path ${upstream.path}`]),
    ...guards.map((guard) => `guard     ${effectOf(guard)}: ${guard.reason}`),
    `result    ${result}`,
  ];
}

/** `handler` is the route that ends the request: the matching route, or a guard that refuses the request. */
function explain(request: RoutedRequest, handler: Route, checks: readonly Check[], result: string): Explanation {
  const entry = checks[0]?.reason?.entry ?? handler;
  const { upstream } = entry.config;
  const ownChecks = [{ route: entry, method: request.method }, ...checks.filter(({ route }) => route === entry)];
  const byGuard = Map.groupBy(guardsAmong(checks, entry), ({ route }) => route);
  return {
    route: entry.name,
    needs: needsOf(ownChecks),
    upstream: upstream === undefined ? undefined : { name: upstream, path: entry.targetFor(request.url) },
    guards: [...byGuard].map(([guard, own]) => ({
      route: guard.name,
      needs: [...needsOf(own), ...additionalRules(guard, entry)],
      responds: guard === handler ? guard.config.respond?.status : undefined,
      reason: [...new Set(own.map((check) => reasonOf(check, request)))].join('; '),
    })),
    result,
  };
}

function needsOf(checks: readonly Check[]): readonly string[] {
  const needs = checks.flatMap(({ route, method }) => {
    const { forwardAuth, ipAccess } = route.config;
    const scopes = route.scopesFor(method);
    return [
      ...(scopes.length > 0 ? [`the scope ${scopes.join(' or ')}`] : route.needsCaller ? ['a credential'] : []),
      ...(forwardAuth === undefined ? [] : [`forward auth by ${forwardAuth.upstream}`]),
      ...(ipAccess === undefined ? [] : ['an allowed address']),
    ];
  });
  return [...new Set(needs)];
}

function additionalRules(guard: Route, entry: Route): readonly string[] {
  const options = addedRules(guard.config, entry.config).filter((option) => !describedRules.includes(option));
  return options.map((option) => `its rule for ${option}`);
}

function reasonOf({ method, reason }: Check, request: RoutedRequest): string {
  if (reason === undefined) return `it is the route for ${method}, which the method override names`;
  const { reach, path } = reason;
  const named = method === request.method ? formatPattern(path) : `${method} ${formatPattern(path)}`;
  return `it covers ${formatPattern(reach.path)} of ${reach.upstream}, and the request may reach ${named}`;
}

function resultOf({ route, checks }: Verdict): string {
  const { respond, redirect, compose } = route.config;
  if (respond !== undefined) {
    // If a guard responds by itself, its rules replace the rules of the matching route.
    const needs = needsOf(checks);
    const condition = needs.length === 0 ? '' : `, if it has ${needs.join(' and ')}`;
    return `${respond.status}, the fixed response of ${route.name}${condition}`;
  }
  if (redirect !== undefined) return `302, a redirect to ${redirect}`;
  if (compose !== undefined) return 'composed of its parts, each of which is judged as a request of its own';
  return 'forwarded, if it has all that the lines above need';
}
