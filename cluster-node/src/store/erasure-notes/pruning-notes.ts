/** What pruning and the comparison with other members store in the table `meta`. `PruningName` lists the notes. */
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import type { KeyRange } from '../key-value.ts';
import { keysUnder, metaKey } from '../keys.ts';
import type { PruningName } from '../meta-names.ts';

const numberBytes = 6;

export const pruningNotes: KeyRange = keysUnder(noteKey(''));

export function noteKey(name: PruningName): Uint8Array {
  return metaKey(`pruning ${name}`);
}

export function encodeNote(value: number): Uint8Array {
  const writer = new ByteWriter(numberBytes, numberBytes);
  writer.u48(value);
  return writer.finish();
}

/** A missing or corrupted number is 0. */
export function decodeNote(bytes: Uint8Array | undefined): number {
  return bytes?.length === numberBytes ? new ByteReader(bytes).u48() : 0;
}
