/** An entry of a `LinkedList`. It can be in one list at a time. */
export class ListEntry {
  /** Used only by the list. */
  previous: ListEntry | undefined = undefined;
  /** Used only by the list. */
  next: ListEntry | undefined = undefined;
}

/**
 * A doubly linked list in insertion order. Adding and deleting change only the neighbours.
 *
 * A Set has the same operations, but when entries are added and deleted constantly a Set is rebuilt every few dozen
 * operations. Its abandoned tables, once in the old generation, retain all their entries until the next full
 * collection: with a Set of open requests, garbage collection took a fifth of the gateway's time.
 */
export class LinkedList<Entry extends ListEntry> {
  readonly #head = new ListEntry();
  #size = 0;

  constructor() {
    this.#head.previous = this.#head;
    this.#head.next = this.#head;
  }

  get size(): number {
    return this.#size;
  }

  add(entry: Entry): void {
    const last = this.#head.previous ?? this.#head;
    entry.previous = last;
    entry.next = this.#head;
    last.next = entry;
    this.#head.previous = entry;
    this.#size++;
  }

  /** Does nothing if the entry is not in the list. */
  delete(entry: Entry): void {
    const { previous, next } = entry;
    if (previous === undefined || next === undefined) return;
    previous.next = next;
    next.previous = previous;
    // A deleted entry must neither retain the remaining entries nor be retained by them.
    entry.previous = undefined;
    entry.next = undefined;
    this.#size--;
  }

  /** The entry being visited may be deleted during the iteration, but no other entry. */
  *[Symbol.iterator](): Iterator<Entry> {
    let entry = this.#head.next;
    while (entry !== undefined && entry !== this.#head) {
      const { next } = entry;
      // Only entries are linked to the head.
      yield entry as Entry;
      entry = next;
    }
  }
}
