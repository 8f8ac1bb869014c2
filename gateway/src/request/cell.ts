import { upstreamsOf } from '@grapevine/shared/config/gateway/all-upstreams.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';

/** One of several clusters behind the gateway. */
export interface Cell {
  readonly name: string;
  /** The host names that serve only this cell; they may begin with `*.`. */
  readonly hosts: readonly string[];
  /** The names of the cell's upstreams in the pool, by their names in routes. */
  readonly upstreams: ReadonlyMap<string, string>;
  /** Maximum number of open requests in this process, not counting streams. */
  readonly maxInFlight: number;
}

/** A cell, or without a name the only cluster. */
export interface ClusterName {
  readonly cell?: string | undefined;
}

/** Returns the cells of a configuration, in its order. */
export function cellsOf(config: GatewayConfig): readonly Cell[] {
  const cells = Object.entries(config.cells);
  // A cell that hangs can take only half of the slots, so the other cells keep working.
  const defaultInFlight = cells.length === 1 ? Infinity : Math.ceil(config.load.maxInFlight / 2);
  return cells.map(([name, { hosts, maxInFlight = defaultInFlight }]) => {
    const upstreams = [...upstreamsOf(config, name)].map(([inRoutes, one]) => [inRoutes, one.name] as const);
    return { name, hosts, upstreams: new Map(upstreams), maxInFlight };
  });
}

/**
 * Returns a key that is unique to the cell, even if other cells use the same `key`. Names of cells contain no slash.
 */
export function keyIn(cell: Pick<Cell, 'name'> | undefined, key: string): string {
  return cell === undefined ? key : `${cell.name}/${key}`;
}
