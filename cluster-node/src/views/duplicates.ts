import type { LogPosition } from '../log/log-position.ts';
import { corrupted, type DataCorruption, unlessCorrupted } from '../store/corruption.ts';
import { originAt } from '../store/head-record.ts';
import { hashOfKey, type Indexes } from '../store/indexes/indexes.ts';
import type { KeyValueReader } from '../store/key-value.ts';
import { everything, seqKey, seqOfKey } from '../store/keys.ts';
import { type FoundEntry, findEntry } from '../store/stored-log.ts';
import { compareMessages } from './postings.ts';

/**
 * The message that owns an author's idempotency key: the first message in topic order that has the key. All nodes with
 * the same messages agree on it, whatever the order of arrival. The other messages with the key are hidden as
 * duplicates. Throws `DataCorruption` if one of these messages cannot be read.
 */
export function ownerOf(
  reader: KeyValueReader,
  indexes: Indexes,
  author: string,
  idempotencyKey: string,
): FoundEntry | undefined {
  const owner = firstOf(carriersOf(reader, indexes, author, idempotencyKey, rethrow));
  if (owner === undefined || !isHidden(reader, owner.entry)) return owner;
  // The message that hid this message was not found: after a restart, the keys of quarantined entries are not indexed.
  throw corrupted(`The first message of ${author} with the idempotency key ${idempotencyKey} cannot be read now.`);
}

/** Whether the entry is hidden because another message owns its idempotency key. */
export function isHidden(reader: KeyValueReader, { origin, seq }: LogPosition): boolean {
  return reader.get('hidden', seqKey(origin, seq)) !== undefined;
}

export function hasHidden(reader: KeyValueReader): boolean {
  return Iterator.from(reader.range('hidden', everything)).some(() => true);
}

/** The sequence numbers of the hidden entries of a log, from `from` up to, but not including, `end`. */
export function hiddenBetween(reader: KeyValueReader, origin: string, from: number, end: number): number[] {
  const marks = reader.range('hidden', { from: seqKey(origin, from), to: seqKey(origin, end) });
  return Array.from(marks, ([key]) => seqOfKey(key));
}

/** The first message in topic order. */
export function firstOf<Found extends Pick<FoundEntry, 'entry'>>(carriers: Iterable<Found>): Found | undefined {
  let first: Found | undefined;
  for (const carrier of carriers) {
    if (first === undefined || compareMessages(carrier.entry, first.entry) < 0) first = carrier;
  }
  return first;
}

/** The messages with an author's idempotency key. Calls `onCorruption` for each message that cannot be read. */
export function* carriersOf(
  reader: KeyValueReader,
  indexes: Indexes,
  author: string,
  idempotencyKey: string,
  onCorruption: (corruption: DataCorruption) => void,
): Generator<FoundEntry> {
  for (const position of indexes.keys.find(reader, hashOfKey(author, idempotencyKey))) {
    const origin = originAt(reader, position);
    const found =
      origin === undefined ? undefined : unlessCorrupted(() => findEntry(reader, origin, position.seq), onCorruption);
    if (found?.entry.author === author && found.entry.idempotencyKey === idempotencyKey) yield found;
  }
}

/** The `onCorruption` to pass to `carriersOf` when every message has to be readable. */
export function rethrow(corruption: DataCorruption): never {
  throw corruption;
}
