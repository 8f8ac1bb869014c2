/**
 * A repeated message stops repeating when a newer message has its key. If the newer message is erased, nothing would
 * show that the repetition has ended, so a record preserves that fact. These records are in the topic of the erasures.
 */
import { groupHeader, repetitionOf } from '@grapevine/shared/contracts/queues/queue-headers.ts';
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { erasuresTopic, recordMark } from '@grapevine/shared/log/internal-topics.ts';
import { hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import type { OrderPosition } from '../postings.ts';
import { type KeyOfTopic, keyOfTopic } from '../state-records.ts';
import type { StoredEntry } from '../stored-entry.ts';

/** The second byte of the record. It is 1 in records that erase messages. */
const kind = 2;
/**
 * The most earlier messages of a key that one erasure reads. The search continues only past messages that are addressed
 * to a single group.
 */
const maxEarlier = 100;
const everyGroup = '';

interface KeyViews {
  message(id: string): StoredEntry | undefined;
  earlierOfKey(key: KeyOfTopic, before: OrderPosition): IteratorObject<StoredEntry>;
}

/**
 * Returns the record that has to be written before the message `id` is erased; undefined if that message has replaced
 * no repeated message. Its body is `0xff · 2 · group u16 length + text`, and for each replaced message `id 32`.
 */
export function endRecord(views: KeyViews, requester: string, id: string): EntryDraft | undefined {
  const replacement = views.message(id)?.entry;
  if (replacement?.key === undefined || replacement.headers[groupHeader] === everyGroup) return undefined;
  const key = keyOfTopic(replacement.topic, replacement.key);
  const ended: string[] = [];
  // Corruption of an earlier message must not prevent the erasure.
  unlessCorrupted(() => {
    for (const earlier of views.earlierOfKey(key, replacement).take(maxEarlier)) {
      if (repetitionOf(earlier.entry.headers) !== undefined) ended.push(earlier.id);
      // A message for all groups replaces all earlier messages of the key. If that message is erased too, it gets its
      // own record.
      if (earlier.entry.headers[groupHeader] === undefined) break;
    }
  });
  if (ended.length === 0) return undefined;
  const group = new TextEncoder().encode(replacement.headers[groupHeader] ?? everyGroup);
  const writer = new ByteWriter(4 + group.length + ended.length * hashLength);
  writer.u8(recordMark);
  writer.u8(kind);
  writer.u16(group.length);
  writer.bytes(group);
  for (const one of ended) writer.hex(one);
  const body = writer.finish();
  return { topic: erasuresTopic, author: requester, contentType: 'application/octet-stream', headers: {}, body };
}

/** Returns the repeated messages that a record ends; undefined if the entry is not such a record. */
export function repetitionsIn({ topic, body }: LocalEntry): { group: string; ids: string[] } | undefined {
  if (topic !== erasuresTopic || body?.[0] !== recordMark || body[1] !== kind) return undefined;
  const reader = new ByteReader(body.subarray(2));
  const group = reader.utf8(reader.u16());
  const ids: string[] = [];
  while (reader.remaining > 0) ids.push(toHex(reader.bytes(hashLength)));
  return { group, ids };
}

/** The repeated messages whose replacements were erased. */
export class EndedRepetitions {
  /** Each item is a message's id, followed by the name of the group. */
  readonly #ended = new Set<string>();

  has(id: string, group: string): boolean {
    return this.#ended.has(id + everyGroup) || this.#ended.has(id + group);
  }

  /** Ignores entries that are not such records. */
  add(entry: LocalEntry): void {
    for (const name of namesIn(entry)) this.#ended.add(name);
  }

  /** Undoes `add` for a record that was erased. */
  forget(entry: LocalEntry): void {
    for (const name of namesIn(entry)) this.#ended.delete(name);
  }
}

function namesIn(entry: LocalEntry): string[] {
  const ended = repetitionsIn(entry);
  return ended?.ids.map((id) => id + ended.group) ?? [];
}
