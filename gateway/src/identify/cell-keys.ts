import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import { KeyFiles } from './key-files.ts';

/** The edge keys of cells. */
export class CellKeys extends KeyFiles {
  /**
   * Returns the keys by cell, and adds the references to `resources`. Throws `CONFIG_INVALID` for a file that cannot be
   * used, and if two cells have the same key: a wrong address in one's upstreams would then lead its callers into the
   * other.
   */
  async acquireAll(
    cells: GatewayConfig['cells'],
    resources: DisposableStack,
  ): Promise<ReadonlyMap<string | undefined, IdentityKeys>> {
    const byCell = new Map<string, IdentityKeys>();
    const owners = new Map<string, string>();
    for (const [cell, { edgeKeyFile: path }] of Object.entries(cells)) {
      const file = await resources.use(this.acquire(path)).value;
      const keys = file.identityKeys('edge-identity');
      for (const key of keys.verifying) {
        const owner = owners.getOrInsert(key.toHex(), cell);
        if (owner === cell) continue;
        const message = `gateway.cells.${cell}.edgeKeyFile: the cell ${owner} has the same passphrase; each cell needs its own.`;
        throw new GrapevineError('CONFIG_INVALID', message);
      }
      byCell.set(cell, keys);
    }
    return byCell;
  }
}

/**
 * Throws `CONFIG_INVALID` if one of several cells has the gateway's own key, as a cluster does that has become the
 * first cell. Its hosts could sign an identity for the service `acting`, and so act as any caller of another cell.
 */
export function requireOwnEdgeKey(
  own: IdentityKeys,
  byCell: ReadonlyMap<string | undefined, IdentityKeys>,
  acting: string,
): void {
  if (byCell.size < 2) return;
  const isOwn = (key: Uint8Array): boolean => own.verifying.some((one) => Buffer.compare(one, key) === 0);
  const [cell] = byCell.entries().find(([, { verifying }]) => verifying.some(isOwn)) ?? [];
  if (cell === undefined) return;
  const message = `secrets.edgeKeyFile: the cell ${cell} has the same passphrase; the gateway needs its own, because ${acting} has actsForCaller.`;
  throw new GrapevineError('CONFIG_INVALID', message);
}
