import type { Message, Page, PageOptions } from '../connect.ts';
import { ErasedIds } from './erased-ids.ts';

/**
 * Each time so many messages have arrived, all but so many are dropped. A tab that stays open therefore has up to twice as many, which React still
 * renders quickly, and a page that was just loaded stays for a while.
 */
const keptMessages = 500;

type Place = Pick<PageOptions, 'before' | 'filter'>;

/** The newest part of a topic, with all versions of its messages. It grows by live messages at one end, and by pages at the other. */
export class History<Body> {
  #versions: Message<Body>[] = [];
  readonly #erased = new ErasedIds();
  #older: Place | undefined;
  #fromMs = Number.NEGATIVE_INFINITY;
  /** Live messages since the older end has changed. */
  #arrivals = 0;

  /** Oldest first. */
  get versions(): readonly Message<Body>[] {
    return this.#versions;
  }

  /** Where the next older page ends; undefined if there is none. */
  get older(): Place | undefined {
    return this.#older;
  }

  /** The time at which this part begins. It can have earlier messages that arrived late, but not their neighbours. */
  get fromMs(): number {
    return this.#fromMs;
  }

  /** Adds the newest page, or the one at `older`. */
  prepend({ messages, hasPreviousPage, startCursor }: Page<Body>): void {
    const ids = new Set(messages.map(({ id }) => id));
    const page = messages.filter(({ id }) => !this.#erased.has(id));
    this.#versions = [...page, ...this.#versions.filter(({ id }) => !ids.has(id))];
    this.#versions.sort((a, b) => +a.createdAt - +b.createdAt);
    this.#older = hasPreviousPage && startCursor !== undefined ? { before: startCursor } : undefined;
    this.#fromMs = this.#older === undefined ? Number.NEGATIVE_INFINITY : +(messages[0]?.createdAt ?? this.#fromMs);
    this.#arrivals = 0;
  }

  /** Adds a live message. It belongs at the end, unless its node was cut off; then an older page can have had it already. */
  add(message: Message<Body>): void {
    if (this.#erased.has(message.id)) return;
    const place = this.#placeOf(+message.createdAt + 1);
    if (this.#versions.slice(this.#placeOf(+message.createdAt), place).some(({ id }) => id === message.id)) return;
    this.#versions.splice(place, 0, message);
    if (++this.#arrivals >= keptMessages) this.#dropOldest();
  }

  erase(id: string): void {
    this.#erased.add(id);
    this.#versions = this.#versions.filter((version) => version.id !== id);
  }

  /** Live messages have no cursors, so this cuts between two milliseconds, where a page can end too. */
  #dropOldest(): void {
    this.#arrivals = 0;
    const until = this.#versions.at(-keptMessages)?.createdAt;
    if (until === undefined) return;
    const dropped = this.#versions.splice(0, this.#placeOf(+until));
    // What lies before `fromMs` is in the older pages anyway.
    if (dropped.length === 0 || +until <= this.#fromMs) return;
    this.#older = { filter: { until } };
    this.#fromMs = +until;
  }

  /** The number of versions that were created before `ms`. Searches from the end. */
  #placeOf(ms: number): number {
    let place = this.#versions.length;
    while (place > 0 && Number(this.#versions[place - 1]?.createdAt) >= ms) place--;
    return place;
  }
}
