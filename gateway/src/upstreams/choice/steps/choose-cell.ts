import { cellHeader } from '@grapevine/shared/contracts/edge/cells.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hostNameOf, isSameHost } from '@grapevine/shared/http/host-name.ts';
import type { Cell } from '../../../request/cell.ts';
import type { EdgeRequest, Step } from '../../../request/request-context.ts';
import type { UpstreamPool } from '../upstream-pool.ts';

/**
 * Runs after authentication. A request goes to the cell of its credentials; if its host name or the header
 * `Grapevine-Cell` names a cell, that must be the same cell. Returns undefined without cells.
 */
export function chooseCell(cells: readonly Cell[], upstreams: UpstreamPool): Step | undefined {
  const [first] = cells;
  if (first === undefined) return undefined;
  const byName = new Map(cells.map((cell) => [cell.name, cell]));
  const byHost = cellsByHost(cells);
  const named = (name: string): Cell => {
    const cell = byName.get(name);
    if (cell !== undefined) return cell;
    throw new GrapevineError('UNKNOWN_CELL', `This gateway has no cell ${JSON.stringify(name.slice(0, 64))}.`);
  };
  /** Public pages are the same in all cells, and must not depend on a particular cell. */
  const anyServing = (upstream = ''): Cell =>
    cells.find((cell) => {
      const name = cell.upstreams.get(upstream);
      return name !== undefined && upstreams.group(name).instances.some((one) => one.health.isInUse && one.hasCapacity);
    }) ??
    cells.find((cell) => cell.upstreams.has(upstream)) ??
    first;

  return (request, _response, next) => {
    const { context, headers } = request;
    const { identity, route } = context;
    const ofHost = byHost(hostNameOf(headers.host));
    // Set first, because a refusal is charged to the rate of the principal in its own cell.
    if (identity !== undefined) context.cell = named(identity.cell ?? '');
    const expected = headers[cellHeader] === undefined ? undefined : named(String(headers[cellHeader]));
    const cell = context.cell ?? ofHost ?? expected ?? anyServing(route?.upstream);
    context.cell = cell;
    if (ofHost !== undefined && ofHost !== cell) throw wrongCell(request, cell, 'the host name', ofHost);
    if (expected !== undefined && expected !== cell) throw wrongCell(request, cell, 'Grapevine-Cell', expected);
    if (route?.upstream !== undefined && !cell.upstreams.has(route.upstream)) {
      throw new GrapevineError('NOT_FOUND', `The cell ${cell.name} has no upstream ${route.upstream}.`);
    }
    context.setResponseHeader(cellHeader, cell.name);
    next();
  };
}

/** Exact names come before patterns, and longer patterns before shorter patterns. */
function cellsByHost(cells: readonly Cell[]): (host: string | undefined) => Cell | undefined {
  const entries = cells.flatMap((cell) => cell.hosts.map((host) => [host, cell] as const));
  const exact = new Map(entries);
  const patterns = entries.filter(([host]) => host.startsWith('*.')).sort(([a], [b]) => b.length - a.length);
  return (host = '') => exact.get(host) ?? patterns.find(([pattern]) => isSameHost(pattern, host))?.[1];
}

function wrongCell({ context }: EdgeRequest, cell: Cell, source: string, other: Cell): GrapevineError {
  const found = context.identity === undefined ? 'The host name belongs' : 'These credentials belong';
  return new GrapevineError('WRONG_CELL', `${found} to the cell ${cell.name}, but ${source} names ${other.name}.`);
}
