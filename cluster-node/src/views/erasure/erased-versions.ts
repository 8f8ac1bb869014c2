/**
 * A message can be erased with its earlier versions, and some of these versions may be only on other nodes. So a record
 * describes the versions by key and position, instead of listing their ids. These records are in the topic of the
 * erasures.
 */
import { ByteReader, ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { originLength } from '@grapevine/shared/log/head.ts';
import { erasuresTopic, recordMark } from '@grapevine/shared/log/internal-topics.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import { unlessCorrupted } from '../../store/corruption.ts';
import type { KeyValueReader } from '../../store/key-value.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { compareMessages, type OrderPosition } from '../postings.ts';
import { type KeyOfTopic, keyHashBytes, keyOfTopic } from '../state-records.ts';
import { walkKey } from '../topic-state.ts';

/** The second byte of a record that erases one author's versions. Erasures have 1 there, and ended repetitions 2. */
const ownKind = 3;
/** The kind of a record that erases the versions of all authors. */
const anyAuthorKind = 4;

/** The messages that have one key and come before a position in the topic. */
export interface Versions {
  /** The principal that erases the versions. */
  readonly author: string;
  /** If true, the messages of all authors are included. If false or absent, only the messages of `author` are. */
  readonly ofAnyAuthor?: boolean;
  readonly key: KeyOfTopic;
  readonly before: OrderPosition;
}

/** Returns undefined for a message without a key. */
export function versionsBefore({ author, topic, key, hlc, origin, seq }: LocalEntry): Versions | undefined {
  return key === undefined ? undefined : { author, key: keyOfTopic(topic, key), before: { hlc, origin, seq } };
}

export function includesAuthor(versions: Versions, author: string | undefined): boolean {
  return versions.ofAnyAuthor === true || versions.author === author;
}

/** Its body is `0xff · 3 or 4 · hlc u64 · origin 16 · seq u48 · hash of the key 16 · topic`. */
export function versionsRecord({ author, ofAnyAuthor, key, before }: Versions): EntryDraft {
  const topic = new TextEncoder().encode(key.topic);
  const writer = new ByteWriter(16 + originLength + keyHashBytes + topic.length);
  writer.u8(recordMark);
  writer.u8(ofAnyAuthor ? anyAuthorKind : ownKind);
  writer.u64(before.hlc);
  writer.hex(before.origin);
  writer.u48(before.seq);
  writer.bytes(key.hash);
  writer.bytes(topic);
  return { topic: erasuresTopic, author, contentType: 'application/octet-stream', headers: {}, body: writer.finish() };
}

/** Returns undefined if the entry is not such a record. */
export function versionsIn({ topic, author, body }: LocalEntry): Versions | undefined {
  if (topic !== erasuresTopic || body?.[0] !== recordMark) return undefined;
  const ofAnyAuthor = body[1] === anyAuthorKind;
  if (!ofAnyAuthor && body[1] !== ownKind) return undefined;
  const reader = new ByteReader(body.subarray(2));
  const before = { hlc: reader.u64(), origin: toHex(reader.bytes(originLength)), seq: reader.u48() };
  const hash = Uint8Array.from(reader.bytes(keyHashBytes));
  return { author, ...(ofAnyAuthor && { ofAnyAuthor }), key: { hash, topic: reader.utf8(reader.remaining) }, before };
}

/**
 * The versions that were erased. This class notices which of them this node still stores, and `versionEraser` erases
 * them.
 */
export class ErasedVersions {
  /** Erasures of which this node may still store some versions, by `nameOf`. */
  readonly due = new Map<string, Versions>();
  /** Called when versions became due. */
  onDue: () => void = () => {};
  readonly #reader: KeyValueReader;
  /**
   * For each key and author (see `nameOf`), the erasure that covers most versions. The map stays small, because each
   * item belongs to an erased message, and end users may erase only a limited number.
   */
  readonly #furthest = new Map<string, Versions>();
  /** The highest clock value of any `before` that was added. No erased version is newer. */
  #newestHlc = -1n;

  constructor(reader: KeyValueReader) {
    this.#reader = reader;
  }

  /** Ignores entries that are not such records. */
  add(entry: LocalEntry): void {
    const versions = versionsIn(entry);
    if (versions === undefined) return;
    const { before } = versions;
    const name = nameOf(versions);
    const known = this.#furthest.get(name);
    if (known !== undefined && compareMessages(known.before, before) > 0) return;
    this.#furthest.set(name, versions);
    if (before.hlc > this.#newestHlc) this.#newestHlc = before.hlc;
    this.#check(versions);
  }

  /** Undoes `add` for records that were erased, unless another record covers more versions. */
  forget(records: readonly LocalEntry[]): void {
    for (const versions of records.flatMap((record) => versionsIn(record) ?? [])) {
      const name = nameOf(versions);
      const known = this.#furthest.get(name);
      if (known !== undefined && compareMessages(known.before, versions.before) <= 0) this.#furthest.delete(name);
    }
  }

  /**
   * Call this for each committed segment. The segment may contain records, and versions that were erased before they
   * arrived.
   */
  committed({ entries }: Pick<CheckedSegment, 'entries'>): void {
    for (const entry of entries) {
      if (entry === undefined) continue;
      this.add(entry);
      // Nearly all messages are newer than every erased version, and need no hash of their key.
      const versions = entry.hlc <= this.#newestHlc ? versionsBefore(entry) : undefined;
      if (versions === undefined) continue;
      for (const name of [nameOf(versions), nameOf({ ...versions, ofAnyAuthor: true })]) {
        const erased = this.#furthest.get(name);
        if (erased !== undefined) this.#check(erased);
      }
    }
  }

  #check(versions: Versions): void {
    const earlier = walkKey(this.#reader, versions.key, { forward: false, from: versions.before });
    // If the index is corrupted, the versions are treated as due, and the eraser retries until the index is repaired.
    if (unlessCorrupted(() => earlier.some(() => true)) === false) return;
    this.due.set(nameOf(versions), versions);
    this.onDue();
  }
}

/** Names a key together with an author. A space can separate them, because topics contain none. */
function nameOf({ author, ofAnyAuthor, key }: Versions): string {
  return `${toHex(key.hash)}${key.topic}${ofAnyAuthor ? '' : ` ${author}`}`;
}
