import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { hlcMs, packHlc } from '@grapevine/shared/log/hlc.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { LogPosition } from '../../log/log-position.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import { originAt } from '../../store/head-record.ts';
import { hashOfKey, type Indexes } from '../../store/indexes/indexes.ts';
import { keyHashBytes, type SpentKey, spentMs } from '../../store/indexes/spent-keys.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { findEntry } from '../../store/stored-log.ts';
import { keyErasureIn } from './key-record.ts';

/** The idempotency key of an erased message. */
export interface ErasedKey {
  readonly key: SpentKey;
  /** The principal that has erased the message. */
  readonly requester: string;
  /**
   * The clock value from which a message with the key is a new message: after the erasure, and once the key is no
   * longer spent. For example, if a message of 12:00 is erased at 12:03, that is 12:11; if it is erased at 15:00,
   * 15:00.
   */
  readonly endHlc: bigint;
}

/**
 * The idempotency keys of the messages whose erasure was requested. A retry can have stored such a message at another
 * node too, and that *late copy* is erased whenever it arrives (decision 96).
 *
 * Only the positions of the records are kept in memory, about 100 bytes per key. A record is read when its key is used
 * again.
 */
export class ErasedKeys {
  /**
   * The positions of the records, by `nameOf` the key's hash. After a failed write, a position can hold another entry,
   * or no entry.
   */
  readonly #positions = new Map<string, readonly LogPosition[]>();
  /** No late copy has this clock value or a higher value. */
  #endHlc = 0n;

  get size(): number {
    return this.#positions.size;
  }

  /** Ignores entries that are not such records. Adding a record twice does no harm. */
  add(record: LocalEntry): void {
    const own = [{ origin: record.origin, seq: record.seq }];
    for (const { key, endHlc } of erasedKeysIn(record)) {
      const others = this.#otherPositions(key, record);
      this.#positions.set(nameOf(key.keyHash), others.length === 0 ? own : [...others, ...own]);
      if (endHlc > this.#endHlc) this.#endHlc = endHlc;
    }
  }

  /** Undoes `add` for a record that was erased. */
  forget(record: LocalEntry): void {
    for (const { key } of erasedKeysIn(record)) {
      const others = this.#otherPositions(key, record);
      if (others.length === 0) this.#positions.delete(nameOf(key.keyHash));
      else this.#positions.set(nameOf(key.keyHash), others);
    }
  }

  /** Whether `find` may find anything for this `hashOfKey`. Reads no record. */
  has(keyHash: Uint8Array): boolean {
    return this.#positions.size > 0 && this.#positions.has(nameOf(keyHash));
  }

  /** Returns the erasures of messages with this `hashOfKey`. A corrupted record is skipped until it is repaired. */
  find(reader: KeyValueReader, keyHash: Uint8Array): ErasedKey[] {
    if (this.#positions.size === 0) return [];
    return (this.#positions.get(nameOf(keyHash)) ?? []).flatMap(({ origin, seq }) => {
      const record = unlessCorrupted(() => findEntry(reader, origin, seq)?.entry);
      const keys = record === undefined ? [] : erasedKeysIn(record);
      return keys.filter(({ key }) => equalBytes(key.keyHash, keyHash.subarray(0, keyHashBytes)));
    });
  }

  /** Returns the erasure that covers `entry` as a late copy of the erased message, if there is such an erasure. */
  covering(reader: KeyValueReader, entry: LocalEntry): ErasedKey | undefined {
    // Most messages are too new for any erasure, and need no hash of their key.
    if (entry.idempotencyKey === undefined || entry.hlc >= this.#endHlc) return undefined;
    return this.find(reader, hashOfKey(entry.author, entry.idempotencyKey)).find((erased) => covers(erased, entry));
  }

  #otherPositions({ keyHash }: SpentKey, record: LogPosition): LogPosition[] {
    const positions = this.#positions.get(nameOf(keyHash)) ?? [];
    return positions.filter(({ origin, seq }) => origin !== record.origin || seq !== record.seq);
  }
}

/** Returns the keys that a record erases; an empty list if the entry is not a record of erased keys. */
export function erasedKeysIn(record: LocalEntry): ErasedKey[] {
  const { keys = [], erasedAtMs = 0 } = keyErasureIn(record) ?? {};
  return keys.map((key) => {
    const endMs = Math.max(erasedAtMs, hlcMs(key.hlc) + spentMs);
    return { key, requester: record.author, endHlc: packHlc(endMs, 0) };
  });
}

/** The stored copies that an erasure covers, without the message that the erasure names. Throws `DataCorruption`. */
export function storedCopiesOf(reader: KeyValueReader, indexes: Indexes, erased: ErasedKey): LocalEntry[] {
  const { key } = erased;
  return indexes.keys.find(reader, key.keyHash).flatMap((position) => {
    const origin = originAt(reader, position);
    if (origin === undefined || (origin === key.origin && position.seq === key.seq)) return [];
    const entry = findEntry(reader, origin, position.seq)?.entry;
    return entry !== undefined && covers(erased, entry) ? [entry] : [];
  });
}

function covers(erased: ErasedKey, { topic, hlc, author, idempotencyKey }: LocalEntry): boolean {
  if (idempotencyKey === undefined || topic !== erased.key.topic || hlc >= erased.endHlc) return false;
  return equalBytes(erased.key.keyHash, hashOfKey(author, idempotencyKey).subarray(0, keyHashBytes));
}

/** One character per byte takes half the memory of hexadecimal digits. */
function nameOf(keyHash: Uint8Array): string {
  return String.fromCharCode(...keyHash.subarray(0, keyHashBytes));
}
