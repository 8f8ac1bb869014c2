import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { KeyCheck } from '@grapevine/shared/identity/key-file.ts';
import { KeyFiles } from './key-files.ts';

/** The gateway's own keys, which sign the identities of callers for upstreams that belong to no cell. */
export interface OwnEdgeKeys {
  readonly edgeKeys: IdentityKeys;
  /**
   * Lets `check` refuse changes of the key file, until the returned function is called. Undefined if the keys are
   * fixed.
   */
  readonly guardEdgeKeys?: (check: KeyCheck) => () => void;
}

/** Returns the keys of a cell, or without a name the keys of the gateway itself. */
type KeysOf = (cell: string | undefined) => readonly Uint8Array[];

/** The edge keys of cells. */
export class CellKeys extends KeyFiles {
  /**
   * Returns the keys by cell, and adds the references to `resources`. Throws `CONFIG_INVALID` for a file that cannot be
   * used, and if `requireDistinct` fails. Until `resources` are released, changes of the files have to pass that check
   * too.
   */
  async acquireAll(
    cells: GatewayConfig['cells'],
    { edgeKeys, guardEdgeKeys }: OwnEdgeKeys,
    acting: string | undefined,
    resources: DisposableStack,
  ): Promise<ReadonlyMap<string | undefined, IdentityKeys>> {
    const byCell = new Map<string | undefined, IdentityKeys>();
    const names = Object.keys(cells);
    const current: KeysOf = (cell) => (byCell.get(cell) ?? edgeKeys).verifying;
    const checkOf =
      (changed: string | undefined): KeyCheck =>
      (keys) =>
        requireDistinct(names, (cell) => (cell === changed ? keys : current(cell)), acting);
    const files = [];
    for (const [cell, { edgeKeyFile: path }] of Object.entries(cells)) {
      const file = await resources.use(this.acquire(path)).value;
      byCell.set(cell, file.identityKeys('edge-identity'));
      files.push({ cell, file });
    }
    requireDistinct(names, current, acting);
    for (const { cell, file } of files) resources.defer(file.guard('edge-identity', checkOf(cell)));
    if (guardEdgeKeys !== undefined) resources.defer(guardEdgeKeys(checkOf(undefined)));
    return byCell;
  }
}

/**
 * Throws `CONFIG_INVALID` if two cells have the same key: a wrong address in the upstreams of one cell would then lead
 * its callers into the other cell.
 *
 * `acting` names a service with `actsForCaller`. If there is such a service, this function also throws if one of
 * several cells has the gateway's own key. That happens when an existing cluster becomes the first cell. The hosts of
 * that cell could sign an identity for that service, and so act as any caller of another cell.
 */
function requireDistinct(cells: readonly string[], keysOf: KeysOf, acting: string | undefined): void {
  const owners = new Map<string, string>();
  for (const cell of cells) {
    for (const key of keysOf(cell)) {
      const owner = owners.getOrInsert(key.toHex(), cell);
      if (owner === cell) continue;
      const message = `gateway.cells.${cell}.edgeKeyFile: the cell ${owner} has the same passphrase; each cell needs its own.`;
      throw new GrapevineError('CONFIG_INVALID', message);
    }
  }
  if (acting === undefined || cells.length < 2) return;
  const [cell] = keysOf(undefined).flatMap((key) => owners.get(key.toHex()) ?? []);
  if (cell === undefined) return;
  const message = `secrets.edgeKeyFile: the cell ${cell} has the same passphrase; the gateway needs its own, because ${acting} has actsForCaller.`;
  throw new GrapevineError('CONFIG_INVALID', message);
}
