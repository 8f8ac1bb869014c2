import type { GatewayRouteConfig } from '@grapevine/shared/config/route-schema.ts';

const hidden = '(hidden)';

/**
 * Returns a route without the values of request headers, which may be keys: those that it sets, and those that it
 * expects.
 */
export function shownRoute(route: GatewayRouteConfig): GatewayRouteConfig {
  const { requestHeaders, headers } = route;
  const set = Object.fromEntries(Object.keys(requestHeaders.set).map((name) => [name, hidden]));
  const conditions = Object.entries(headers).map(([name, condition]) => {
    if (typeof condition === 'string' || name === 'accept') return [name, condition] as const;
    return [name, 'equals' in condition ? { equals: hidden } : { contains: hidden }] as const;
  });
  return { ...route, headers: Object.fromEntries(conditions), requestHeaders: { ...requestHeaders, set } };
}
