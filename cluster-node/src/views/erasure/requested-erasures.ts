import { erasedIn, erasureVersion } from '@grapevine/shared/contracts/cluster/erasure-record.ts';
import type { ErasedMessage } from '@grapevine/shared/contracts/node-api.ts';
import { ByteWriter, toHex } from '@grapevine/shared/encoding/bytes.ts';
import { erasuresTopic, recordMark, resultsTopic } from '@grapevine/shared/log/internal-topics.ts';
import { hashAt, hashLength } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LocalEntry } from '../../log/archived-record.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import type { LogPosition } from '../../log/log-position.ts';
import type { CheckedSegment } from '../../store/log-store.ts';
import { EndedRepetitions } from './ended-repetitions.ts';
import { type ErasedKey, ErasedKeys } from './erased-keys.ts';

const textEncoder = new TextEncoder();
/** The most bytes that one message takes in an erasure record: its id, the length of its topic, and the topic. */
const maxItemBytes = hashLength + 1 + 255;

/**
 * Returns a record that erases messages. Its body is `0xff · version u8 = 1`, and for each message
 * `id 32 · topic u8 length + text`.
 */
export function erasureRecord(requester: string, messages: readonly ErasedMessage[]): EntryDraft {
  const writer = new ByteWriter(2 + messages.length * maxItemBytes);
  writer.u8(recordMark);
  writer.u8(erasureVersion);
  for (const { id, topic } of messages) {
    const name = textEncoder.encode(topic);
    writer.hex(id);
    writer.u8(name.length);
    writer.bytes(name);
  }
  const body = writer.finish();
  return { topic: erasuresTopic, author: requester, contentType: 'application/octet-stream', headers: {}, body };
}

/** Returns the messages that a record erases; none if the entry is not such a record. */
export function erasedBy({ topic, body }: LocalEntry): ErasedMessage[] {
  return body === undefined ? [] : erasedIn(topic, body);
}

export interface DueErasure {
  readonly id: string;
  /**
   * Whether the request arrived since the node started. The text may then be in the files even if the store has no
   * body.
   */
  readonly isNew: boolean;
}

/** A copy of an erased message, whose own id no record names yet. */
export interface LateCopy extends ErasedMessage {
  /** The principal that has erased the message. */
  readonly requester: string;
}

interface KnownRequest {
  topic: string;
  readonly requester: Requester;
  /** Undefined while no record can be read. */
  record: LogPosition | undefined;
}

interface Requester {
  readonly name: string;
  /** How many messages this principal was the first to erase. */
  count: number;
}

/**
 * The messages whose erasure was requested. Reads leave them out as soon as the request is flushed. `Eraser` then
 * removes their bodies, including the bodies of messages that arrive later, for example from a node that was away.
 */
export class RequestedErasures {
  /** By the id of the message. */
  readonly #requests = new Map<string, KnownRequest>();
  readonly #requesters = new Map<string, Requester>();
  /** Ids in requests that are being written. */
  readonly #unflushed = new Set<string>();
  /** Messages whose bodies may be in the store, by id. Each start and each repair adds all requested messages. */
  readonly #due = new Map<string, DueErasure>();
  /**
   * The late copies that are hidden until a record erases them, by id. The number of erased messages limits the size of
   * the map, because each node has accepted at most one copy of each message.
   */
  readonly #lateCopies = new Map<string, LateCopy>();
  readonly endedRepetitions = new EndedRepetitions();
  readonly keys = new ErasedKeys();
  onLateCopy: () => void = () => {};
  /** Called when a message became due. */
  onDue: () => void = () => {};
  /**
   * Called when requests were forgotten. Caches must then drop their copies of the messages, which `has` hid so far.
   */
  onForgotten: () => void = () => {};

  get ids(): Iterable<string> {
    return this.#requests.keys();
  }

  get size(): number {
    return this.#requests.size;
  }

  get lateCopies(): Iterable<LateCopy> {
    return this.#lateCopies.values();
  }

  countOf(requester: string): number {
    return this.#requesters.get(requester)?.count ?? 0;
  }

  /** Whether reads have to leave a message out. */
  has(id: string): boolean {
    // Every message that is read is looked up here, and most clusters have never erased one.
    return (
      (this.#requests.size > 0 && this.#requests.has(id)) || (this.#lateCopies.size > 0 && this.#lateCopies.has(id))
    );
  }

  /** Whether any erasure was requested, also in entries that are being written. */
  get any(): boolean {
    return this.#requests.size + this.#unflushed.size + this.keys.size > 0;
  }

  /** Like `has`, but also true for requests that are being written. */
  isRequested(id: string): boolean {
    return this.has(id) || this.#unflushed.has(id);
  }

  /** Records the erasures in entries that are being written. */
  writing(entries: CheckedSegment['entries']): void {
    for (const entry of entries) {
      if (entry?.topic !== erasuresTopic) continue;
      for (const { id } of erasedBy(entry)) this.#unflushed.add(id);
      this.keys.add(entry);
    }
  }

  /** Forgets the entries that were being written, because the write has failed. */
  forgetUnflushed(): void {
    this.#unflushed.clear();
  }

  /** Returns the topic that the message was in; undefined if it is not known, or if nobody requested the erasure. */
  topicOf(id: string): string | undefined {
    return this.#requests.get(id)?.topic || this.#lateCopies.get(id)?.topic;
  }

  /** Returns the position of a record that requests the erasure of the message. */
  recordOf(id: string): LogPosition | undefined {
    return this.#requests.get(id)?.record;
  }

  /** Call it before all records are added again: after a fork, other entries can be at the records' positions. */
  forgetPositions(): void {
    for (const request of this.#requests.values()) request.record = undefined;
  }

  /**
   * Adds the messages that `entry` erases, if it is an erasure record. `isNew` is false for records from before the
   * start.
   */
  add(entry: LocalEntry, isNew: boolean): void {
    this.endedRepetitions.add(entry);
    this.keys.add(entry);
    for (const { id, topic } of erasedBy(entry)) {
      const known = this.#requests.get(id);
      const record = { origin: entry.origin, seq: entry.seq };
      if (known === undefined) {
        const requester = this.#requesters.getOrInsert(entry.author, { name: entry.author, count: 0 });
        requester.count++;
        this.#requests.set(id, { topic, requester, record });
      } else {
        known.record ??= record;
        if (topic !== '') known.topic = topic;
      }
      this.#unflushed.delete(id);
      this.#lateCopies.delete(id);
      this.addDue({ id, isNew });
    }
  }

  /**
   * Hides a message until an erasure record names its id. The body stays until then, so that the next start finds the
   * message again.
   */
  addLateCopy(id: string, { key, requester }: ErasedKey): void {
    if (this.has(id)) return;
    this.#lateCopies.set(id, { id, topic: key.topic, requester });
    this.onLateCopy();
  }

  /**
   * Undoes `add` for records that were erased. Nothing is left of their messages, so other records that name the same
   * messages do not matter.
   */
  forget(records: readonly LocalEntry[]): void {
    for (const record of records) {
      this.endedRepetitions.forget(record);
      this.keys.forget(record);
    }
    for (const { id } of records.flatMap(erasedBy)) {
      const requester = this.#requests.get(id)?.requester;
      this.#requests.delete(id);
      if (requester !== undefined && --requester.count === 0) this.#requesters.delete(requester.name);
    }
    if (records.length > 0) this.onForgotten();
  }

  /**
   * Call this for each committed segment. The segment may contain erasure records, messages that were erased before
   * they arrived, and their results.
   */
  committed({ entries, leafHashes }: Pick<CheckedSegment, 'entries' | 'leafHashes'>): void {
    for (const [i, entry] of entries.entries()) {
      if (entry === undefined) continue;
      if (entry.topic === erasuresTopic) this.add(entry, true);
      if (this.#requests.size === 0) continue;
      const id = toHex(hashAt(leafHashes, i));
      if (this.#requests.has(id)) this.addDue({ id, isNew: true });
      const job = entry.topic === resultsTopic ? entry.key : undefined;
      if (job !== undefined && this.#requests.has(job)) this.addDue({ id: job, isNew: false });
    }
  }

  /** Removes at most `limit` messages from the list of due messages, and returns them. */
  takeDue(limit: number): DueErasure[] {
    const due = this.#due.values().take(limit).toArray();
    for (const { id } of due) this.#due.delete(id);
    return due;
  }

  /** Makes `takeDue` return a message whose erasure was requested. */
  addDue(erasure: DueErasure): void {
    if (erasure.isNew || !this.#due.has(erasure.id)) this.#due.set(erasure.id, erasure);
    this.onDue();
  }
}
