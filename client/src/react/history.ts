import type { Message, Page, PageOptions } from '../connect.ts';
import { RecentIds } from '../reading/recent-ids.ts';
import { type ListedMessage, listOf, nameOf } from './message-list.ts';

/**
 * After every 500 live versions, the history is cut back to its newest 500 listed messages. A tab that stays open
 * therefore has up to 1,000, which React still renders quickly. Loading a page restarts the count, so that page stays
 * for a while.
 */
const keptMessages = 500;
/**
 * The most versions that are kept although an edit has replaced them. They are needed because an earlier version is
 * shown again if a later version is erased. Above this number, `#thin` drops most of them.
 */
const maxReplaced = 1_000;
/**
 * The most versions that are kept in total. Only a topic that mostly has deleted keys or edits of old messages reaches
 * this limit.
 */
const maxVersions = 10_000;

type PageBounds = Pick<PageOptions, 'before' | 'filter'>;

/** The newest part of a topic, with the versions of its messages. Live messages extend one end, pages the other. */
export class History<Body> {
  #versions: Message<Body>[] = [];
  /** Erasures have a separate subscription, so an erasure can arrive before its message. */
  readonly #erased = new RecentIds();
  /** The names of the messages of which versions were dropped. */
  #thinned = new Set<string>();
  #older: PageBounds | undefined;
  #fromMs = Number.NEGATIVE_INFINITY;
  /** The number of live messages since the start of the history last moved. */
  #arrivals = 0;

  /** Oldest first. */
  get versions(): readonly Message<Body>[] {
    return this.#versions;
  }

  /** The messages that a page shows of these versions. */
  get listed(): ListedMessage<Body>[] {
    return listOf({ versions: this.#versions, fromMs: this.#fromMs, unsent: [] }, []);
  }

  /** Where the next older page ends; undefined if there is none. */
  get older(): PageBounds | undefined {
    return this.#older;
  }

  /**
   * The time at which this part of the topic begins. The history can hold earlier messages that arrived late, but not
   * the messages around them.
   */
  get fromMs(): number {
    return this.#fromMs;
  }

  /** Adds the newest page, or the page at `older`. */
  prepend({ messages, hasPreviousPage, startCursor }: Page<Body>): void {
    const ids = new Set(messages.map(({ id }) => id));
    const page = messages.filter(({ id }) => !this.#erased.has(id));
    this.#versions = [...page, ...this.#versions.filter(({ id }) => !ids.has(id))];
    this.#versions.sort((a, b) => +a.createdAt - +b.createdAt);
    this.#older = hasPreviousPage && startCursor !== undefined ? { before: startCursor } : undefined;
    this.#fromMs = this.#older === undefined ? Number.NEGATIVE_INFINITY : +(messages[0]?.createdAt ?? this.#fromMs);
    this.#arrivals = 0;
    this.#thin();
  }

  /**
   * Adds a live message. The message belongs at the end, unless its node was cut off. In that case, an older page may
   * have contained the message already.
   */
  add(message: Message<Body>): void {
    if (this.#erased.has(message.id)) return;
    const index = this.#indexAt(+message.createdAt + 1);
    if (this.#versions.slice(this.#indexAt(+message.createdAt), index).some(({ id }) => id === message.id)) return;
    this.#versions.splice(index, 0, message);
    if (++this.#arrivals < keptMessages) return;
    this.#dropOldest();
    this.#thin();
  }

  /**
   * Removes an erased version. Returns false if the version that should now be shown may have been dropped by `#thin`.
   * The whole message is then left out.
   */
  erase(id: string): boolean {
    this.#erased.add(id);
    const erased = this.#versions.find((version) => version.id === id);
    if (erased === undefined) return true;
    const name = nameOf(erased);
    const isThinned = this.#thinned.has(name);
    this.#versions = this.#versions.filter((version) => (isThinned ? nameOf(version) !== name : version !== erased));
    return !isThinned;
  }

  /** Removes versions that retention has removed. */
  expire(ids: readonly string[]): void {
    const expired = new Set(ids);
    this.#versions = this.#versions.filter(({ id }) => !expired.has(id));
  }

  /**
   * If too many versions are replaced, keeps only three versions per message: the latest deletion of its key, the first
   * version after that deletion, and the newest version.
   */
  #thin(): void {
    type Kept = Partial<Record<'end' | 'first' | 'newest', Message<Body> | undefined>>;
    const byName = new Map<string, Kept>();
    for (const version of this.#versions) {
      const { end, first = version } = byName.get(nameOf(version)) ?? {};
      byName.set(nameOf(version), version.endsKey ? { end: version } : { end, first, newest: version });
    }
    this.#thinned = new Set([...this.#thinned].filter((name) => byName.has(name)));
    if (this.#versions.length - byName.size <= maxReplaced) return;
    const kept = new Set([...byName.values()].flatMap(({ end, first, newest }) => [end, first, newest]));
    for (const version of this.#versions) if (!kept.has(version)) this.#thinned.add(nameOf(version));
    this.#versions = this.#versions.filter((version) => kept.has(version));
  }

  /** Live messages have no cursors, so this cuts between two milliseconds, where a page can end too. */
  #dropOldest(): void {
    this.#arrivals = 0;
    // Versions of messages that are not listed, such as deleted messages, have a limit too.
    const times = [this.listed.at(-keptMessages)?.writtenAt, this.#versions.at(-maxVersions)?.createdAt];
    const [until] = times.flatMap((time) => time ?? []).sort((a, b) => +b - +a);
    if (until === undefined) return;
    const dropped = this.#versions.splice(0, this.#indexAt(+until));
    // What lies before `fromMs` is in the older pages anyway.
    if (dropped.length === 0 || +until <= this.#fromMs) return;
    this.#older = { filter: { until } };
    this.#fromMs = +until;
  }

  /** The number of versions that were created before `ms`. Searches from the end. */
  #indexAt(ms: number): number {
    let index = this.#versions.length;
    while (index > 0 && Number(this.#versions[index - 1]?.createdAt) >= ms) index--;
    return index;
  }
}
