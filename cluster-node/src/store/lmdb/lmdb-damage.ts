import { rebuildAdvice } from '@grapevine/shared/contracts/cluster/rebuild-advice.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** The errors of lmdb.h that a damaged file causes. After one of the others, a transaction gives the last one. */
const damageWords = /MDB_(PAGE_NOTFOUND|CORRUPTED|INVALID|VERSION_MISMATCH|INCOMPATIBLE|CURSOR_FULL|BAD_TXN)\b/;

/**
 * Adds the remedy to an error by which LMDB reports a damaged file, and returns any other as it is. The result is no
 * `DataDamage`, because callers pass over that and leave it to the scrub, which cannot repair LMDB's own structure.
 */
export function explainDamage(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof GrapevineError || !damageWords.test(error.message)) return error;
  return damagedDatabase(error.message, error);
}

export function damagedDatabase(finding: string, cause?: unknown): GrapevineError {
  const message = `The database of this node seems damaged (${finding}). ${rebuildAdvice()}`;
  return new GrapevineError('DATA_DAMAGED', message, { cause });
}
