/** What a repeated publish finds of a message that is erased. `store/indexes/spent-keys.ts` has the notes. */
import { versionOf } from '@grapevine/shared/contracts/messages/publish-if.ts';
import { equalBytes } from '@grapevine/shared/encoding/bytes.ts';
import { isInternalTopic } from '@grapevine/shared/log/internal-topics.ts';
import { sha256 } from '../../network/crypto/node-tree-hash.ts';
import { originAt } from '../../store/head-record.ts';
import { hashOfKey } from '../../store/indexes/indexes.ts';
import type { IndexedPosition } from '../../store/indexes/position-record.ts';
import { isStillSpent, keyHashBytes, type SpentKey, spentKeyAt, targetBytes } from '../../store/indexes/spent-keys.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import { compareMessages } from '../postings.ts';
import type { StoredEntry } from '../stored-entry.ts';

/**
 * The highest version that the note of a spent key can store. Higher versions are capped: an unconditional publish can
 * put any number in the version header.
 */
const maxVersion = 2 ** 48 - 1;

/**
 * Returns the note that keeps a message's idempotency key spent if the message is erased at the wall-clock time
 * `nowMs`. Undefined if no note is needed.
 */
export function spentKeyOf({ id, entry }: StoredEntry, nowMs: number): SpentKey | undefined {
  const { origin, seq, hlc, topic, author, idempotencyKey, key, headers } = entry;
  if (idempotencyKey === undefined || isInternalTopic(topic) || !isStillSpent(hlc, nowMs)) return undefined;
  const keyHash = hashOfKey(author, idempotencyKey).subarray(0, keyHashBytes);
  const version = Math.min(versionOf(headers), maxVersion);
  return { origin, seq, hlc, keyHash, id, topic, target: targetOf(idempotencyKey, key), version };
}

/** Returns the first note in topic order, among the notes at `positions` that have this hash and have not ended. */
export function firstSpentKey(
  reader: KeyValueReader,
  positions: readonly IndexedPosition[],
  keyHash: Uint8Array,
  nowMs: number,
): SpentKey | undefined {
  const notes = positions.flatMap((position) => {
    const origin = originAt(reader, position);
    return (origin === undefined ? undefined : spentKeyAt(reader, origin, position.seq)) ?? [];
  });
  return notes
    .filter((spent) => equalBytes(spent.keyHash, keyHash.subarray(0, keyHashBytes)) && isStillSpent(spent.hlc, nowMs))
    .sort(compareMessages)[0];
}

/** Whether the erased message had `key`. */
export function hadKey({ target }: SpentKey, idempotencyKey: string, key: string): boolean {
  return equalBytes(target, targetOf(idempotencyKey, key));
}

/**
 * Keys are often easy to guess, such as a user's name. So the hash includes the idempotency key, without which nobody
 * can confirm a guess.
 */
function targetOf(idempotencyKey: string, key: string | undefined): Uint8Array {
  return sha256(JSON.stringify([idempotencyKey, key])).subarray(0, targetBytes);
}
