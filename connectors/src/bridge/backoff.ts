import type { Backoff } from '@grapevine/shared/resilience/backoff.ts';

/** The pauses between the attempts of a route. */
export const routeBackoff: Backoff = { firstMs: 250, maxMs: 10_000 };
