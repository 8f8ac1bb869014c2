import type { Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { toHex } from '@grapevine/shared/encoding/bytes.ts';
import { hashAt } from '@grapevine/shared/merkle/tree-hash.ts';
import type { LogPosition } from '../../../log/log-position.ts';
import type { CheckedSegment } from '../../../store/log-store.ts';
import { decodedBytes } from '../../../views/reading/decoded-bytes.ts';
import { type CompleteEntry, isComplete } from '../../../views/stored-entry.ts';
import { PositionMap } from '../../core/collections/position-map.ts';

/** The most messages that are kept for one group. Workers that are this far behind gain little from memory. */
const maxMessages = 1_024;
/**
 * Memory of the messages and of the buffers that contain their bodies, for all groups together: some hundred buffers of
 * the usual size.
 */
const maxBytes = 16 * 1024 * 1024;
/** The most groups that are followed, about 1 KB each. */
const maxGroups = 1_000;

/** What was committed for one group since the last read. */
interface GroupMessages {
  readonly topics: readonly string[];
  /** What the last read covered. The next read continues there, or has to read from the disk. */
  reached: Vector;
  /** For each log, the entry after the last message of these topics, as far as it is known. */
  readonly next: Map<string, number>;
  unread: CompleteEntry[];
  /** All messages that were not delivered yet, whether read or not. */
  readonly kept: PositionMap<CompleteEntry>;
}

/**
 * Keeps new messages of groups with workers until they are delivered. Most jobs are delivered immediately, and reading
 * them from the disk would take longer than everything else that the group's owner does for them.
 *
 * A group is identified by its list of topics: the object, not its contents.
 */
export class RecentMessages {
  readonly #groups = new Map<readonly string[], GroupMessages>();
  readonly #byTopic = new Map<string, Set<GroupMessages>>();
  /** The sizes of the logs that have grown since the start. */
  readonly #grown = new Map<string, number>();
  readonly #isErased: (id: string) => boolean;
  /**
   * For each buffer, how many kept messages have their body in it. The whole buffer stays in memory until the last of
   * them is released.
   */
  readonly #buffers = new Map<ArrayBufferLike, number>();
  #bytes = 0;

  /** `isErased`: whether the erasure of a message was requested. */
  constructor(isErased: (id: string) => boolean) {
    this.#isErased = isErased;
  }

  /** Call this with the segments of every commit, before the group learns of them. */
  add(segments: readonly CheckedSegment[]): void {
    for (const checked of segments) {
      const { origin, head } = checked.segment;
      this.#grown.set(origin, head.size);
      if (this.#groups.size > 0) this.#addSegment(checked);
    }
  }

  /**
   * Call this when the end of a forked log was removed, so that reads do not cover entries that the log no longer has.
   */
  logReplaced(origin: string): void {
    this.#grown.delete(origin);
    this.clear();
  }

  /** Starts to keep the new messages of a group that has read all of its topics from the disk. See `GroupMessages`. */
  follow(topics: readonly string[], reached: Vector, next: Map<string, number>): void {
    this.#forget(topics);
    if (this.#groups.size >= maxGroups) this.clear();
    const group = { topics, reached, next, unread: [], kept: new PositionMap<CompleteEntry>() };
    this.#groups.set(topics, group);
    for (const topic of topics) this.#byTopic.getOrInsert(topic, new Set()).add(group);
  }

  /**
   * Returns all messages of these topics since `after`, in no particular order, with what is covered now. Returns
   * undefined if they have to be read from the disk.
   */
  since(
    topics: readonly string[],
    after: Vector,
  ): (Pick<GroupMessages, 'reached' | 'next'> & { readonly messages: readonly CompleteEntry[] }) | undefined {
    const group = this.#groups.get(topics);
    if (group === undefined || group.reached !== after) return undefined;
    const messages = group.unread;
    if (messages.some(({ id }) => this.#isErased(id))) return undefined;
    group.unread = [];
    // A message comes twice if a read found it on disk before its commit was reported. The core recognises the
    // repetition.
    group.reached = new Map([...after, ...this.#grown]);
    return { messages, reached: group.reached, next: group.next };
  }

  /** Returns a message that is being delivered, if it is still here and was not erased, and forgets it. */
  take(topics: readonly string[], position: LogPosition): CompleteEntry | undefined {
    const group = this.#groups.get(topics);
    const message = group?.kept.get(position);
    if (group === undefined || message === undefined) return undefined;
    group.kept.delete(position);
    this.#release(message);
    return this.#isErased(message.id) ? undefined : message;
  }

  #addSegment({ entries, leafHashes }: CheckedSegment): void {
    for (const [i, entry] of entries.entries()) {
      const readers = entry === undefined ? undefined : this.#byTopic.get(entry.topic);
      if (entry === undefined || readers === undefined) continue;
      const id = toHex(hashAt(leafHashes, i));
      const stored = { id, entry };
      for (const group of readers) {
        if (group.kept.size >= maxMessages || !isComplete(stored)) this.#forget(group.topics);
        else this.#keep(group, stored);
      }
      if (this.#bytes > maxBytes) this.clear();
    }
  }

  #keep(group: GroupMessages, message: CompleteEntry): void {
    const { entry } = message;
    const { buffer } = entry.body;
    group.unread.push(message);
    group.kept.set(entry, message);
    const users = this.#buffers.get(buffer) ?? 0;
    this.#buffers.set(buffer, users + 1);
    this.#bytes += decodedBytes(entry) + (users === 0 ? buffer.byteLength : 0);
  }

  #release({ entry }: CompleteEntry): void {
    const { buffer } = entry.body;
    const users = (this.#buffers.get(buffer) ?? 1) - 1;
    if (users === 0) this.#buffers.delete(buffer);
    else this.#buffers.set(buffer, users);
    this.#bytes -= decodedBytes(entry) + (users === 0 ? buffer.byteLength : 0);
  }

  #forget(topics: readonly string[]): void {
    const group = this.#groups.get(topics);
    if (group === undefined) return;
    this.#groups.delete(topics);
    for (const message of group.kept.values()) this.#release(message);
    for (const topic of topics) {
      const readers = this.#byTopic.get(topic);
      readers?.delete(group);
      if (readers?.size === 0) this.#byTopic.delete(topic);
    }
  }

  /** Drops all messages, so that groups read them from the disk. */
  clear(): void {
    this.#groups.clear();
    this.#byTopic.clear();
    this.#buffers.clear();
    this.#bytes = 0;
  }
}
