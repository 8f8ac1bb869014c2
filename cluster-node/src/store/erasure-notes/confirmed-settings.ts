/**
 * The last `ErasingSettings` of this node that most members had too:
 *
 * ```
 * "pruning confirmed settings"   →  digest 32
 * ```
 *
 * With this note, a node that restarts with the same settings keeps erasing although members are down.
 */
import { fromHex, toHex } from '@grapevine/shared/encoding/bytes.ts';
import type { Batch } from '../batch.ts';
import type { KeyValueReader } from '../key-value.ts';
import { noteKey } from './pruning-notes.ts';

const key = noteKey('confirmed settings');

/**
 * Returns the digest in hex; undefined if no majority has confirmed any settings, or most members have other settings
 * now.
 */
export function confirmedSettings(reader: KeyValueReader): string | undefined {
  const digest = reader.get('meta', key);
  return digest && toHex(digest);
}

export function noteConfirmedSettings(batch: Batch, digest: string | undefined): void {
  if (digest === undefined) batch.delete('meta', key);
  else batch.put('meta', key, fromHex(digest));
}
