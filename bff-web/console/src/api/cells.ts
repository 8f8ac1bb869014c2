import { type CellList, cellHeader, cellListSchema, cellsPath } from '@grapevine/shared/contracts/edge/cells.ts';
import { gatewayPath } from './gateway-path.ts';
import { token } from './session.ts';

/**
 * Returns the cells of the gateway, and the operator's cell; undefined if the gateway has no cells. Rejects if the
 * gateway does not list them.
 */
export async function fetchCells(): Promise<CellList | undefined> {
  // Only a gateway with cells has the list, and it adds this header to every response that it forwards.
  const page = await fetch(location.pathname, { method: 'HEAD', cache: 'no-store' });
  if (!page.headers.has(cellHeader)) return undefined;
  const response = await fetch(gatewayPath + cellsPath, { headers: { authorization: `Bearer ${token()}` } });
  return cellListSchema.parse(await response.json());
}
