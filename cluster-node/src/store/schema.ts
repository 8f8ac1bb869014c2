import { ByteReader } from '@grapevine/shared/encoding/bytes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { corrupted, readStored } from './corruption.ts';
import { readHeads } from './head-record.ts';
import type { Change, KeyValueReader, KeyValueStore } from './key-value.ts';
import { metaKey } from './keys.ts';

/** The version of the layout that `keys.ts` describes. */
const schemaVersion = 1;
/** Data gets this version with its first pruned range. */
const versionWithPrunedRanges = 2;
const schemaKey = metaKey('schema');

/**
 * Written with the first pruned range. Releases before 0.4.0 would mistake pruned ranges for corruption, and this mark
 * makes those releases refuse the data.
 */
export const prunedRangesMark: Change = {
  table: 'meta',
  key: schemaKey,
  value: Uint8Array.of(0, versionWithPrunedRanges),
};

export function mayHavePrunedRanges(data: KeyValueReader): boolean {
  return data.get('meta', schemaKey)?.[1] === versionWithPrunedRanges;
}

/** Version of the views that data of release 0.1.0 does not have. `migrations/build-states.ts` builds them. */
const laterViewsVersion = 1;
const laterViewsKey = metaKey('later views');

/** Marks the views that release 0.1.0 does not have as incomplete, so that the next start builds them again. */
export const outdatedViews: Change = { table: 'meta', key: laterViewsKey, value: undefined };
/** Marks the same views as complete. */
export const completeViews: Change = { ...outdatedViews, value: Uint8Array.of(laterViewsVersion) };

export function hasLaterViews(data: KeyValueReader): boolean {
  return data.get('meta', laterViewsKey)?.[0] === laterViewsVersion;
}

/** Checks that `data` has this program's layout. Marks empty data with that layout. */
export async function requireSchema(data: KeyValueStore): Promise<void> {
  if (checkSchema(data)) return;
  await data.write([{ table: 'meta', key: schemaKey, value: Uint8Array.of(0, schemaVersion) }]);
}

/**
 * Returns whether `data` is marked with this program's layout; false if it is empty. Throws `DATA_FORMAT_UNKNOWN` for
 * another layout, and `DATA_DAMAGED` if only the mark is missing.
 */
export function checkSchema(data: KeyValueReader): boolean {
  const mark = data.get('meta', schemaKey);
  if (mark === undefined) {
    if (readHeads(data).length > 0) throw corrupted('Expected a schema version beside the logs, found none.');
    return false;
  }
  const found = readStored('Schema version', () => new ByteReader(mark).u16());
  if (found === schemaVersion || found === versionWithPrunedRanges) return true;
  throw new GrapevineError(
    'DATA_FORMAT_UNKNOWN',
    `The data has layout ${found}, this program expects layout ${schemaVersion} or ${versionWithPrunedRanges}.`,
  );
}
