import type { EntryDraft } from '../../replication/wire/entry-draft.ts';
import { archiveFailure } from '../../storage/archive/archive-failure.ts';
import type { Bodies } from '../../storage/archive/bodies.ts';
import { type CompleteEntry, isComplete, type StoredEntry } from '../../storage/views/stored-entry.ts';
import type { Views } from '../../storage/views/views.ts';
import type { DeadLetter } from '../core/events.ts';
import { deadLetterDraft } from './dead-letters.ts';

/** How long fetched bodies wait for the next try, in milliseconds. It usually comes after a second. */
const keepMs = 30_000;

/**
 * Reads the messages that become dead letters. Records cannot wait for the archive, because they are written in order.
 * So a write that needs an archived body starts fetching it and fails, and a later try finds the body here.
 */
export class DeadLetterDrafts {
  readonly #views: Pick<Views, 'entry'>;
  readonly #bodies: Bodies;
  /**
   * The bodies fetched for writes that wait, by id, until they are used. They are kept here because the cache of the
   * archive is too small for the objects of a whole batch.
   */
  readonly #fetched = new Map<string, CompleteEntry>();

  constructor(views: Pick<Views, 'entry'>, bodies: Bodies) {
    this.#views = views;
    this.#bodies = bodies;
  }

  /** Throws `DataDamage`, and `ARCHIVE_UNAVAILABLE` until all bodies have been fetched. */
  draftsOf(letters: readonly DeadLetter[]): EntryDraft[] {
    const drafts: EntryDraft[] = [];
    const archived: CompleteEntry[] = [];
    const missing: StoredEntry[] = [];
    for (const letter of letters) {
      const stored = this.#views.entry(letter.origin, letter.seq);
      // Nothing is left to copy of an erased message.
      if (stored === undefined) continue;
      const complete = isComplete(stored) ? stored : (this.#fetched.get(stored.id) ?? this.#bodies.ready(stored));
      if (complete === undefined) missing.push(stored);
      else drafts.push(deadLetterDraft(letter, complete));
      if (complete !== undefined && complete !== stored) archived.push(complete);
    }
    if (missing.length === 0) {
      for (const { id } of archived) this.#fetched.delete(id);
      return drafts;
    }
    this.#keep(archived);
    // After a failure, the next try fetches them again.
    this.#bodies.complete(missing).then(
      (fetched) => this.#keep(fetched),
      () => undefined,
    );
    throw archiveFailure('the body of a dead letter is being fetched');
  }

  #keep(entries: readonly CompleteEntry[]): void {
    for (const entry of entries) this.#fetched.set(entry.id, entry);
    // The timer must not refer to the bodies.
    const ids = entries.map(({ id }) => id);
    setTimeout(() => {
      for (const id of ids) this.#fetched.delete(id);
    }, keepMs).unref();
  }
}
