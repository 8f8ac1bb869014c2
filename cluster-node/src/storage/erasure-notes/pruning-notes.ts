/**
 * What pruning and the comparison with other members store in the table `meta`:
 *
 * ```
 * "pruning on", "pruning block …", "pruning queue …"    see erased-blocks.ts
 * "pruning missed", "pruning comparing"                 see missed-entries.ts
 * "pruning kept since"                                  see kept-since.ts
 * "pruning member …"                                    see lifecycle/members/roster.ts
 * "pruning holes …"                                     see hole-notes.ts
 * "pruning doubts …"                                    see hole-notes.ts
 * "pruning shared rules"                                see shared-rules.ts
 * "pruning unconfirmed clock"                           see unconfirmed-clock.ts
 * "pruning requested …"                                 see erased-on-request.ts
 * "pruning dead"                                        see dead-records.ts
 * ```
 */
import { ByteReader, ByteWriter } from '@grapevine/shared/encoding/bytes.ts';
import type { KeyRange } from '../store/key-value.ts';
import { afterPrefix, metaKey } from '../store/keys.ts';

const numberBytes = 6;

export const pruningNotes: KeyRange = notesUnder(noteKey(''));

export function noteKey(name: string): Uint8Array {
  return metaKey(`pruning ${name}`);
}

export function notesUnder(prefix: Uint8Array): KeyRange {
  return { from: prefix, to: afterPrefix(prefix) };
}

export function encodeNote(value: number): Uint8Array {
  const writer = new ByteWriter(numberBytes, numberBytes);
  writer.u48(value);
  return writer.finish();
}

/** A missing or damaged number is 0. */
export function decodeNote(bytes: Uint8Array | undefined): number {
  return bytes?.length === numberBytes ? new ByteReader(bytes).u48() : 0;
}
