import { rebuildAdvice } from '@grapevine/shared/contracts/cluster/rebuild-advice.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/**
 * The errors of lmdb.h that a corrupted file causes. A transaction that has had one of the other errors then gives
 * `MDB_BAD_TXN`.
 */
const corruptionWords = /MDB_(PAGE_NOTFOUND|CORRUPTED|INVALID|VERSION_MISMATCH|INCOMPATIBLE|CURSOR_FULL|BAD_TXN)\b/;

/**
 * Adds the remedy to an error by which LMDB reports a corrupted file, and returns any other error unchanged. The result
 * is not a `DataCorruption`, because callers skip such data and leave it to the scrub, which cannot repair LMDB's own
 * structure.
 */
export function explainCorruption(error: unknown): unknown {
  if (!(error instanceof Error) || error instanceof GrapevineError || !corruptionWords.test(error.message))
    return error;
  return corruptedDatabase(error.message, error);
}

export function corruptedDatabase(finding: string, cause?: unknown): GrapevineError {
  const message = `The database of this node seems corrupted (${finding}). ${rebuildAdvice()}`;
  return new GrapevineError('DATA_DAMAGED', message, { cause });
}
