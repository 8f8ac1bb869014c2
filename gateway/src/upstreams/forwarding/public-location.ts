import { posix } from 'node:path';
import { withEncodedBytes } from '@grapevine/shared/http/encoded-url-bytes.ts';
import { pathOf } from '@grapevine/shared/http/target-path.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import type { EdgeRequest } from '../../request/request-context.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';

/**
 * Returns the response with a `Location` that its client can reach, if that header named one of the instances that were
 * `tried`. The result has no scheme and host, so it is right for every name of the gateway.
 */
export function withPublicLocation(
  response: UpstreamResponse,
  request: EdgeRequest,
  route: Route,
  routes: RouteTable,
  tried: readonly { readonly url: string }[],
): UpstreamResponse {
  const { location } = response.headers;
  if (location === undefined) return response;
  const url = tried.map((instance) => urlAt(new URL(instance.url), location)).find((one) => one !== undefined);
  if (url === undefined) return response;
  const target = url.pathname + url.search;
  const path = publicTarget(route, routes, target, request, response);
  // The gateway cannot serve that location, but the client may be able to reach the service itself.
  if (path === undefined) return response;
  // Browsers would read the start of `//name/` as a host.
  const corrected = path.startsWith('//') ? `/.${path}` : path;
  return { ...response, headers: { ...response.headers, location: corrected + url.hash } };
}

/** Returns the client's form of an upstream's target; undefined if the gateway knows no such form. */
function publicTarget(
  route: Route,
  routes: RouteTable,
  target: string,
  { url, headers }: EdgeRequest,
  { status }: UpstreamResponse,
): string | undefined {
  const { rewrite } = route;
  if (rewrite?.hasPrefix(target) === true) {
    // If the location begins with the route's public prefix, the service may have added the prefix, or may have paths
    // of that name itself. The gateway can tell which only if the location is a new member of the collection that the
    // request named.
    const asked = rewrite.apply(url);
    const isOwnPath = status === 201 && rewrite.hasPrefix(asked) && isMemberOf(asked, target);
    if (!isOwnPath) return target;
  }
  const source = rewrite === undefined ? target : rewrite.sourceOf(target);
  if (source !== undefined && route.matchesTarget(source)) return source;
  // If no route to this upstream serves the target, the service may have named a path of another service behind the
  // gateway.
  return routes.sourceOf(route.upstream, target, headers) ?? source;
}

function isMemberOf(collection: string, target: string): boolean {
  return posix.dirname(pathOf(target)) === pathOf(collection).replace(/\/$/, '');
}

/** Returns `location` as a URL if it names the host of `instance`. */
function urlAt(instance: URL, location: string): URL | undefined {
  const url = URL.parse(withEncodedBytes(location.startsWith('//') ? instance.protocol + location : location));
  // A service that follows `X-Forwarded-Proto` combines the client's scheme with its own host.
  return url?.host === instance.host ? url : undefined;
}
