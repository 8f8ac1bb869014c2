/**
 * How much of its own log a node has stored in the archive. It is in `meta` as
 * `"archive until " · origin 16 → seq u48`.
 */
import { ByteReader } from '@grapevine/shared/encoding/bytes.ts';
import type { Batch } from '../../store/batch.ts';
import { readStored } from '../../store/corruption.ts';
import { encodeNote } from '../../store/erasure-notes/pruning-notes.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { metaKey, originKey } from '../../store/keys.ts';

/** Returns the first entry that was not stored yet. */
export function readUploaded(reader: KeyValueReader, origin: string): number {
  const value = reader.get('meta', keyOf(origin));
  return value === undefined ? 0 : readStored(`Archived part of ${origin}`, () => new ByteReader(value).u48());
}

export function writeUploaded(batch: Batch, origin: string, seq: number): void {
  batch.put('meta', keyOf(origin), encodeNote(seq));
}

function keyOf(origin: string): Uint8Array {
  return Buffer.concat([metaKey('archive until '), originKey(origin)]);
}
