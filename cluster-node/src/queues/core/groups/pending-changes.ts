import type { Change, ChangePlan } from './group-changes.ts';

/**
 * The most changes that can wait in one group. Each change takes a flush on a majority, so additional changes would not
 * be done before their requests time out.
 */
const maxWaiting = 1_000;

/**
 * Lets the changes of a group happen one after another. The records of each change are built from the state of the
 * group, which includes an earlier change only after its flush.
 */
export class PendingChanges {
  /** By group, while one of its changes is not confirmed. */
  readonly #pending = new Map<string, { readonly changes: ChangePlan['changes']; readonly waiting: Change[] }>();
  #due: Change[] = [];

  has(group: string): boolean {
    return this.#pending.has(group);
  }

  /** What the group's pending change affects; undefined if no change is pending. */
  changes(group: string): ChangePlan['changes'] | undefined {
    return this.#pending.get(group)?.changes;
  }

  isReplaying(group: string): boolean {
    return this.changes(group) === 'progress';
  }

  begin(group: string, changes: ChangePlan['changes']): void {
    this.#pending.set(group, { changes, waiting: this.#pending.get(group)?.waiting ?? [] });
  }

  /** Keeps a change until the pending change has ended. Returns false if too many changes are waiting. */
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
