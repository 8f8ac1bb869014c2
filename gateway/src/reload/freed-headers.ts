import type { RouteTable } from '@grapevine/shared/routes/route-table.ts';
import { isRelayed } from '../upstreams/forwarding/forwarded-headers.ts';

/** These `routes` now forward `header` from clients, although a service may still trust that header. */
export interface FreedHeader {
  readonly header: string;
  readonly routes: readonly string[];
}

/**
 * A header that describes the caller is removed from all requests only while some route names it. So an edit of one
 * route can let clients send the header through all other routes.
 */
export function freedHeaders(before: RouteTable, next: RouteTable): FreedHeader[] {
  const forwarding = next.routes.filter(({ isExtra, upstream }) => isExtra && upstream !== undefined);
  return [...before.callerHeaders].flatMap((header) => {
    const routes = forwarding
      .filter(({ config, requestRules }) => isRelayed(header, config.keepHeaders, requestRules?.dropped))
      .map(({ name }) => name);
    return routes.length > 0 ? { header, routes } : [];
  });
}
