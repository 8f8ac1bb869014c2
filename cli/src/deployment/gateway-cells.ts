import { globSync } from 'node:fs';
import { join } from 'node:path';
import { loadConfig } from '@grapevine/shared/config/load.ts';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { Context } from '../context.ts';
import { printableLine } from '../terminal/printable.ts';

type GatewayCells = Pick<GatewayConfig, 'cells' | 'cellClaim'>;

/**
 * Returns the cells of a gateway in a directory of `grapevine init`; undefined if the gateway has no cells, or the
 * directory is not from `init`.
 */
export function readGatewayCells({ host }: Context, directory: string): GatewayCells | undefined {
  for (const path of globSync('*/grapevine.yaml', { cwd: directory }).sort()) {
    try {
      const { gateway } = loadConfig({ file: join(directory, path), environment: host.env });
      if (Object.keys(gateway.cells).length > 0) return gateway;
    } catch {
      // `init` reports invalid files. They must not keep an operator from getting a token.
    }
  }
  return undefined;
}

/**
 * Warns if a gateway would reject a credential that names `cell`. This is no error, because the cell may be added
 * later.
 */
export function warnOfUnknownCell({ stderr }: Context, gateway: GatewayCells | undefined, cell?: string): void {
  const cells = Object.entries(gateway?.cells ?? {});
  const isKnown = cells.some(([name, options]) =>
    cell === undefined ? options.default : [name, ...options.claimValues].includes(cell),
  );
  if (cells.length === 0 || isKnown) return;
  const missing = cell === undefined ? 'default cell' : `cell ${printableLine(cell)}`;
  const names = cells.map(([name]) => name).join(', ');
  stderr.write(
    `grapevine: warning: the gateways have no ${missing}, and reject this credential. Use --cell with one of ${names}.\n`,
  );
}
