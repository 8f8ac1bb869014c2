import type { CellConfig } from './cells-schema.ts';
import type { GatewayRouteConfig } from './route-schema.ts';
import { type UpstreamConfig, upstreamOptions } from './upstream-schema.ts';

/** The upstreams of the built-in routes. */
export const builtInBffs: readonly string[] = ['web', 'mobile', 'service'];

/** The options of the gateway that define upstreams. */
export interface UpstreamLists {
  readonly upstreams: Readonly<Record<string, UpstreamConfig | undefined>>;
  readonly cells: Readonly<Record<string, CellConfig>>;
  readonly routes: readonly GatewayRouteConfig[];
  readonly bffs?: readonly string[] | undefined;
}

export interface NamedUpstream {
  /**
   * Unique in the gateway: `nameInRoutes`, such as `web`. The upstream of a cell also has the cell's name in front,
   * such as `eu.web`.
   */
  readonly name: string;
  readonly nameInRoutes: string;
  /** Undefined if the upstream serves all callers. */
  readonly cell: string | undefined;
  readonly isBff: boolean;
  readonly config: UpstreamConfig;
}

/**
 * Returns the upstreams that a gateway uses. Cells share services of the operator, but never a BFF. Configurations of
 * release 0.2.0 may have BFFs under any name, so the upstreams of `routes` are treated as BFFs unless `bffs` is set.
 */
export function allUpstreams({ upstreams, cells, routes, bffs }: UpstreamLists): readonly NamedUpstream[] {
  const bffNames = bffs ?? [...builtInBffs, ...routes.map(({ upstream }) => upstream)];
  const named = (byName: UpstreamLists['upstreams'], cell?: string): NamedUpstream[] =>
    Object.entries(byName).flatMap(([nameInRoutes, config]) => {
      const name = cell === undefined ? nameInRoutes : `${cell}.${nameInRoutes}`;
      return config === undefined ? [] : [{ name, nameInRoutes, cell, isBff: bffNames.includes(nameInRoutes), config }];
    });
  const ofCells = Object.entries(cells).flatMap(([name, cell]) => named(cell.upstreams, name));
  if (ofCells.length === 0) return named(upstreams);
  return [...named(upstreams).filter(({ isBff }) => !isBff), ...ofCells];
}

/**
 * Returns the upstreams of a cell, or of a gateway without cells, by their names in routes. An upstream of the cell
 * hides a shared upstream with the same name.
 */
export function upstreamsOf(config: UpstreamLists, cell: string | undefined): ReadonlyMap<string, NamedUpstream> {
  const visible = allUpstreams(config).filter((one) => one.cell === undefined || one.cell === cell);
  return new Map(visible.map((one) => [one.nameInRoutes, one]));
}

export function actsForCaller({ config }: NamedUpstream): boolean {
  return upstreamOptions(config).actsForCaller === true;
}

/** Returns the names that routes and other options may use. */
export function upstreamNames(config: UpstreamLists): readonly string[] {
  return [...new Set(allUpstreams(config).map(({ nameInRoutes }) => nameInRoutes))];
}
