/**
 * The record in which release 0.2.0 kept a commit until the commit was signed. `unsigned-commit.ts` converts this
 * record.
 */
import type { Entry } from '@grapevine/shared/log/entry.ts';
import { unsignedEntries } from '../../log/segment.ts';
import { readStored } from '../corruption.ts';
import type { KeyValueReader, TableKey } from '../key-value.ts';
import { metaKey } from '../keys.ts';

export const unsignedLocation = { table: 'meta', key: metaKey('unsigned') } satisfies TableKey;

/** Returns the entries that a crash has left unsigned, if any. Throws `DataCorruption`. */
export function readUnsigned(reader: KeyValueReader): Entry[] {
  const bytes = reader.get(unsignedLocation.table, unsignedLocation.key);
  return bytes === undefined ? [] : readStored('Unsigned segment', () => unsignedEntries(bytes));
}
