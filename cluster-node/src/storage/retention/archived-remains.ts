/**
 * Erased messages whose bodies may still be in the archive. They are in `meta` as `"archive without " · origin 16 · seq u48` until the archive has
 * been cleaned. `"archive used"` marks the data of nodes that have an archive; others need no notes.
 */
import { toHex } from '@grapevine/shared/log/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import type { Batch } from '../store/batch.ts';
import type { KeyRange, KeyValueReader } from '../store/key-value.ts';
import { afterPrefix, metaKey, seqKey, seqOfKey } from '../store/keys.ts';

const mark = metaKey('archive used');
const prefix = metaKey('archive without ');
/** The mark and all notes. */
export const archiveNotes: KeyRange = { from: metaKey('archive '), to: afterPrefix(metaKey('archive ')) };

/** Makes the node note from now on which messages it erases. */
export function useArchive(batch: Batch): void {
  if (batch.get('meta', mark) === undefined) batch.put('meta', mark, new Uint8Array(0));
}

/** Notes that entry `seq` was erased. */
export function noteArchived(batch: Batch, origin: string, seq: number): void {
  if (batch.get('meta', mark) !== undefined) batch.put('meta', keyOf(origin, seq), new Uint8Array(0));
}

/** The first noted message, and the others of its log up to and excluding the entry that `endOf` returns for it. */
export function firstArchived(
  reader: KeyValueReader,
  endOf: (seq: number) => number,
): { readonly origin: string; readonly seqs: readonly number[] } | undefined {
  let origin: string | undefined;
  let end = 0;
  const seqs: number[] = [];
  for (const [key] of reader.range('meta', { from: prefix, to: afterPrefix(prefix) })) {
    const place = key.subarray(prefix.length);
    const seq = seqOfKey(place);
    const found = toHex(place.subarray(0, originLength));
    origin ??= found;
    if (seqs.length === 0) end = endOf(seq);
    if (found !== origin || seq >= end) break;
    seqs.push(seq);
  }
  return origin === undefined ? undefined : { origin, seqs };
}

export function forgetArchived(batch: Batch, origin: string, seqs: readonly number[]): void {
  for (const seq of seqs) batch.delete('meta', keyOf(origin, seq));
}

function keyOf(origin: string, seq: number): Uint8Array {
  return Buffer.concat([prefix, seqKey(origin, seq)]);
}
