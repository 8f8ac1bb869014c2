import { CommandError } from '../command-error.ts';
import type { HostConfig } from './host-config.ts';

/** Hosts to add, as names or IP addresses, and their cell. */
export interface Hosts {
  readonly nodes?: readonly string[];
  readonly bffs?: readonly string[];
  readonly gateways?: readonly string[];
  /** The cell of `nodes` and `bffs`. */
  readonly cell?: string;
  /** Host names at which gateways serve only this cell. */
  readonly cellHosts?: readonly string[];
  /** Public names for which gateways obtain a certificate. */
  readonly domains?: readonly string[];
  /** Names or addresses of a load balancer that passes TCP connections on to the gateways. */
  readonly balancer?: readonly string[];
}

/** Returns the hosts with nodes or BFFs by cell. The only cluster of a deployment without cells has no name. */
export function clustersOf(configs: readonly HostConfig[]): ReadonlyMap<string | undefined, readonly HostConfig[]> {
  const members = configs.filter(({ roles }) => roles.includes('node') || roles.includes('bff'));
  return Map.groupBy(members, ({ cell }) => cell);
}

/**
 * Throws unless `hosts` fit the cells of the deployment. Returns whether these hosts turn the deployment's only cluster
 * into a cell.
 */
export function checkCell(configs: readonly HostConfig[], { cell, cellHosts, nodes = [], bffs = [] }: Hosts): boolean {
  const clusters = clustersOf(configs);
  const added = [...nodes, ...bffs];
  if (cell === undefined) {
    if (cellHosts !== undefined) throw new CommandError('--cell-hosts needs --cell NAME.');
    if (added.length === 0 || clusters.size === 0 || clusters.has(undefined)) return false;
    throw new CommandError(`add --cell NAME: a new name, or one of ${[...clusters.keys()].join(', ')}.`);
  }
  if (clusters.has(undefined) && clusters.size === 1) {
    if (added.length === 0) return true;
    throw new CommandError(
      'the existing cluster is no cell yet. Give it a name first: init --cell NAME, without hosts.',
    );
  }
  if (!clusters.has(cell) && nodes.length === 0) throw new CommandError(`the new cell ${cell} needs --nodes HOST.`);
  const taken = configs.find((one) => added.includes(one.host) && (one.cell ?? cell) !== cell);
  if (taken !== undefined) throw new CommandError(`${taken.host} belongs to the cell ${taken.cell}.`);
  return false;
}

/**
 * In a deployment with cells, throws if a node or BFF has no cell, or if a gateway's host belongs to a cell. A gateway
 * has the edge keys of all cells, and must survive the failure of any cell.
 */
export function requireSeparateCells(configs: readonly HostConfig[]): void {
  if (configs.every(({ cell }) => cell === undefined)) return;
  const [lost] = clustersOf(configs).get(undefined) ?? [];
  if (lost !== undefined) throw new CommandError(`${lost.host} has no cell; set \`cell\` in its grapevine.yaml.`);
  const shared = configs.find(({ cell, roles }) => cell !== undefined && roles.includes('gateway'));
  if (shared === undefined) return;
  throw new CommandError(
    `with cells, gateways need hosts of their own, but ${shared.host} also belongs to the cell ${shared.cell}. Name others in --gateways, and remove the section gateway from its grapevine.yaml.`,
  );
}

/** Returns the name of the file with an operator's token for a cell, or for the only cluster. */
export function operatorFileOf(cell: string | undefined): string {
  return cell === undefined ? 'operator.env' : `operator-${cell}.env`;
}
