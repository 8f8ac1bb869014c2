import type { IncomingConfig, RouteConfig } from '@grapevine/shared/config/schema.ts';

/**
 * Whether the idempotency keys of a route must contain its name, because another route could take them for other
 * bodies. A route that has begun changes its keys only if there is such a route: with new keys, it does not recognize
 * what was copied after its saved position.
 */
export function needsOwnKeys(route: IncomingConfig, all: readonly RouteConfig[], isNew: boolean): boolean {
  const body = route.jsonata?.body;
  const hasRival = all.some(
    (other) =>
      other.direction === 'in' &&
      other.topic === route.topic &&
      sourceOf(other) === sourceOf(route) &&
      other.jsonata?.body !== body,
  );
  return isNew ? body !== undefined || hasRival : body !== undefined && hasRival;
}

/** Leaves out the server, which can have several addresses. */
function sourceOf({ nats, redis, postgres }: IncomingConfig): string | undefined {
  return nats?.stream ?? redis?.key ?? postgres?.table;
}
