import { allRoutes, type RouteLists } from './all-routes.ts';
import { type UpstreamLists, upstreamsOf } from './all-upstreams.ts';
import type { CellConfig } from './cells-schema.ts';
import type { OptionProblem } from './route-problems.ts';

interface GatewayOptions extends UpstreamLists, RouteLists {
  readonly auth: { readonly issuers: object };
}

/** Returns the conflicts among cells, and between cells and the gateway's other options. */
export function* cellProblems(config: GatewayOptions): Generator<OptionProblem> {
  const owners = new Map<string, string>();
  for (const [name, cell] of Object.entries(config.cells)) {
    const problem = (option: string, message: string): OptionProblem => ({ path: ['cells', name, option], message });
    for (const [option, values] of Object.entries(exclusiveValues(name, cell))) {
      for (const value of values) {
        const owner = owners.getOrInsert(`${option} ${value}`, name);
        if (owner !== name) yield problem(option, `the cell ${owner} has ${value} too; expected it in one cell only`);
      }
    }
    for (const issuer of cell.issuers.filter((one) => !Object.hasOwn(config.auth.issuers, one))) {
      yield problem('issuers', `there is no issuer ${issuer} under gateway.auth.issuers`);
    }
    for (const taken of Object.keys(config.upstreams).filter((one) => one.startsWith(`${name}.`))) {
      yield problem('upstreams', `rename gateway.upstreams.${taken}: such names stand for the upstreams of this cell`);
    }
    const upstreams = upstreamsOf(config, name);
    const needed = new Set(allRoutes(config).flatMap(({ upstream, optional }) => (optional ? [] : (upstream ?? []))));
    for (const missing of [...needed].filter((one) => !upstreams.has(one))) {
      yield problem('upstreams', `a route needs the upstream ${missing}, and this cell has none`);
    }
  }
}

/**
 * Returns, by option, the values that no two cells may share. Otherwise a credential, a request or an identity would
 * belong to both cells.
 */
function exclusiveValues(name: string, cell: CellConfig): Readonly<Record<string, readonly string[]>> {
  return {
    edgeKeyFile: [cell.edgeKeyFile],
    hosts: cell.hosts,
    claimValues: [name, ...cell.claimValues],
    issuers: cell.issuers,
    default: cell.default ? ['default: true'] : [],
  };
}
