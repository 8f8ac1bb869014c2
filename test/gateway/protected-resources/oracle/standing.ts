import type { Route, RouteTable } from '../route-table.ts';
import type { Resource } from '../site-map.ts';

/**
 * What the rules of one route mean for a resource that a request reaches through another route. They `apply`, or they
 * are `irrelevant`, or the contract leaves it `undecided`, and the gateway may do either.
 */
export type Standing = 'apply' | 'undecided' | 'irrelevant';

/** A request's access to one resource. */
export interface Access {
  readonly table: RouteTable;
  /** The route that forwarded the request. */
  readonly entrance: Route;
  /** The `Host` that the client sent. */
  readonly host: string;
  readonly resource: Resource;
}

export function strictest(standings: readonly Standing[]): Standing {
  if (standings.includes('apply')) return 'apply';
  return standings.includes('undecided') ? 'undecided' : 'irrelevant';
}

export function weakest(standings: readonly Standing[]): Standing {
  if (standings.includes('irrelevant')) return 'irrelevant';
  return standings.includes('undecided') ? 'undecided' : 'apply';
}
