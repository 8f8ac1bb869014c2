/**
 * A segment of this node's own log that reaches the journal before it is hashed and signed, so that the disk and the processor work at the same
 * time. Signing is deterministic: after a crash, `sign-last-commit.ts` arrives at the segment that the node had acknowledged.
 */
import type { Entry } from '@grapevine/shared/log/entry.ts';
import { unsignedEntries } from '../wire/segment.ts';
import { readStored } from './damage.ts';
import type { Change, KeyValueReader, Place } from './key-value.ts';
import { metaKey } from './keys.ts';

/** The database has a value there only between a crash and the end of the next start. */
export const unsignedPlace: Place = { table: 'meta', key: metaKey('unsigned') };

/** The journal gets these bytes twice, so this is only for small commits, whose time is mostly fixed costs. */
const maxBytes = 8 * 1024;

/** `unsigned` is what `beginSegment` returned. Returns undefined if it is too large. */
export function intentOf(unsigned: Uint8Array): Change | undefined {
  const { table, key } = unsignedPlace;
  return unsigned.length > maxBytes ? undefined : { table, key, value: unsigned };
}

/** Returns the entries that a crash has left unsigned; usually none. Throws `DataDamage`. */
export function readUnsigned(reader: KeyValueReader): Entry[] {
  const bytes = reader.get(unsignedPlace.table, unsignedPlace.key);
  return bytes === undefined ? [] : readStored('Unsigned segment', () => unsignedEntries(bytes));
}
