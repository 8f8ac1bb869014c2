/**
 * The positions of erased messages whose text may still be in unused parts of the node's files. They are stored in
 * `meta` as `"remains " · origin 16 · seq u48` until the files have been wiped.
 */
import type { Batch } from '../batch.ts';
import type { KeyValueReader, TableKey } from '../key-value.ts';
import { keysUnder, metaKey, seqKey } from '../keys.ts';
import { noteUrgent } from './archived-remains.ts';
import { markRequested } from './erased-on-request.ts';

const prefix = metaKey('remains ');
export const remainsNotes = keysUnder(prefix);

/** Records an erasure on request, whose text has to leave the node's files and the archive within seconds. */
export function noteRemains(batch: Batch, origin: string, seq: number): void {
  markRequested(batch, origin, seq);
  noteUrgent(batch, { origin, seq });
  noteOwnRemains(batch, origin, seq);
}

/** Records only that a text has to leave this node's files. Other members may still need the text in the archive. */
export function noteOwnRemains(batch: Batch, origin: string, seq: number): void {
  batch.put('meta', Buffer.concat([prefix, seqKey(origin, seq)]), new Uint8Array(0));
}

/** Whether `noteRemains` was called for an entry since the last wipe. */
export function hasRemains(reader: KeyValueReader, origin: string, seq: number): boolean {
  return reader.get('meta', Buffer.concat([prefix, seqKey(origin, seq)])) !== undefined;
}

/** The keys under which the erased texts were stored, in both tables that contain texts. */
export function remains(reader: KeyValueReader): TableKey[] {
  return Array.from(reader.range('meta', remainsNotes), ([key]) => key.slice(prefix.length)).flatMap((key) => [
    { table: 'segments', key },
    { table: 'quarantine', key },
  ]);
}

export function forgetRemains(batch: Batch, locations: readonly TableKey[]): void {
  for (const { key } of locations) batch.delete('meta', Buffer.concat([prefix, key]));
}
