/** Headers with which a client sends a POST that means another method, as WordPress's editor does for DELETE. */
import type { IncomingHttpHeaders } from 'node:http';
import { refuses } from '../config/gateway/all-routes.ts';
import { allMethods } from '../config/gateway/methods.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import { plainHeaderName } from '../http/plain-header-name.ts';
import type { Route } from './route.ts';
import { type MethodOverride, Verdict } from './verdict.ts';

export const overrideHeaders: readonly string[] = ['x-http-method', 'x-http-method-override', 'x-method-override'];

/** An upstream could respond to a POST that means HEAD with a length but no body, for which the gateway would wait. */
const overridingMethods = allMethods.filter((method) => method !== 'HEAD');

/** The verdicts that a request would get if it had the method of its override. */
interface MeantVerdicts {
  /** The verdict on the first route that accepts this method; undefined if there is no such route. */
  byTable(): Verdict | undefined;
  /** The verdict on the route that forwards the POST, which may keep `Host` and thus reach another site. */
  onRouteOfPost(): Verdict;
}

/**
 * Returns the override of a request; undefined unless a header names another method than the request's own. Throws
 * `BAD_REQUEST` if servers could disagree on that method. Also throws if the request is not a POST, because browsers,
 * caches and retries rely on the meaning of the other methods. An override that the request's `route` sets anyway
 * changes nothing for the upstream, so it is ignored.
 */
export function overrideOf(
  method: string,
  headers: IncomingHttpHeaders,
  route: Route | undefined,
): MethodOverride | undefined {
  let lines: [name: string, value: string][] | undefined;
  for (const name in headers) {
    if (name[0] !== 'x' || !overrideHeaders.includes(plainHeaderName(name)) || headers[name] === '') continue;
    lines ??= [];
    lines.push([plainHeaderName(name), String(headers[name])]);
  }
  if (lines === undefined) return undefined;
  const [meant = method, ...others] = new Set(lines.map(([, value]) => value.toUpperCase()));
  if (others.length > 0) throw refusedOverride('Its headers name different methods.');
  if (meant === method || setsOverride(route, meant)) return undefined;
  if (method !== 'POST') throw refusedOverride(`Found it on ${method}; expected it only on POST.`);
  if (!overridingMethods.includes(meant)) throw refusedOverride(`Expected one of ${overridingMethods.join(', ')}.`);
  return { method: meant, headers: new Map(lines) };
}

function setsOverride(route: Route | undefined, method: string): boolean {
  return Object.entries(route?.config.requestHeaders.set ?? {}).some(
    ([name, value]) => overrideHeaders.includes(plainHeaderName(name)) && value.toUpperCase() === method,
  );
}

/**
 * Returns the verdict on a POST with an override, which has to pass the rules of both methods: the gateway cannot know
 * whether the upstream obeys the header. Throws `BAD_REQUEST` if the upstream would not get the override, because the
 * request would then run as another operation.
 */
export function verdictOnBoth(
  override: MethodOverride,
  target: string,
  posted: Verdict,
  meant: MeantVerdicts,
): Verdict {
  const { route } = posted;
  if (!route.config.transparent) throw refusedOverride('Only transparent routes do that; send the method itself.');
  const direct = meant.byTable();
  if (direct === undefined) throw refusedOverride(`No route accepts ${override.method} for this path.`);
  if (refuses(direct.route.config)) return direct;
  // DELETE can have a separate route, for example with stricter scopes. That route must lead to the same resource,
  // because its rules say nothing about any other resource.
  if (direct.route.upstream !== route.upstream || direct.route.targetFor(target) !== route.targetFor(target)) {
    throw refusedOverride(`The route for ${override.method} leads elsewhere than the route for POST.`);
  }
  const forwarded = meant.onRouteOfPost();
  if (refuses(forwarded.route.config)) return forwarded;
  const both = new Verdict(route, [...posted.checks, ...direct.checks, ...forwarded.checks], override);
  const removed = [...override.headers.keys()].find((name) => both.requestHeaders?.dropped.has(name));
  if (removed !== undefined) throw refusedOverride(`A route sets or removes ${removed}; send the method itself.`);
  return both;
}

function refusedOverride(reason: string): GrapevineError {
  return new GrapevineError(
    'BAD_REQUEST',
    `This request has a method override, such as X-HTTP-Method-Override, that cannot be passed on. ${reason}`,
  );
}
