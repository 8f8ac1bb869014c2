import type { Change } from './group-changes.ts';

/** Changes that wait in one group. Each takes a flush on a majority, and more would not be done before their requests end. */
const maxWaiting = 1_000;

/**
 * Lets the changes of a group happen one after another. The records of each are built from the state of the group, which includes an earlier
 * change only after its flush.
 */
export class PendingChanges {
  /** By group, while one of its changes is not confirmed. */
  readonly #pending = new Map<string, { readonly changesReading: boolean; readonly waiting: Change[] }>();
  #due: Change[] = [];

  has(group: string): boolean {
    return this.#pending.has(group);
  }

  /** Whether the group is about to read other messages, or in another order. A settlement under the old rules could cover messages of the new ones. */
  changesReading(group: string): boolean {
    return this.#pending.get(group)?.changesReading === true;
  }

  begin(group: string, changesReading: boolean): void {
    this.#pending.set(group, { changesReading, waiting: [] });
  }

  /** Keeps a change until the pending one has ended. Returns false if there is no room. */
  defer(change: Change): boolean {
    const waiting = this.#pending.get(change.group)?.waiting ?? [];
    return waiting.length < maxWaiting && waiting.push(change) > 0;
  }

  end(group: string): void {
    this.#due.push(...(this.#pending.get(group)?.waiting ?? []));
    this.#pending.delete(group);
  }

  /** Returns the changes whose wait has ended, in their order. */
  takeDue(): readonly Change[] {
    const due = this.#due;
    if (due.length > 0) this.#due = [];
    return due;
  }
}
