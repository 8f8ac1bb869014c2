import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { archiveFailure, isArchiveFailure } from '../../archive/archive-failure.ts';
import type { Bodies } from '../../archive/bodies.ts';
import type { EntryDraft } from '../../log/entry-draft.ts';
import type { LogPosition } from '../../log/log-position.ts';
import { DataCorruption } from '../../store/corruption.ts';
import { type CompleteEntry, isComplete } from '../../views/stored-entry.ts';
import type { Views } from '../../views/views.ts';
import type { DeadLetter } from '../core/events.ts';
import { deadLetterDraft } from './dead-letters.ts';

/** How long fetched bodies wait for the next try, in milliseconds. That try usually comes after a second. */
const keepMs = 30_000;

/**
 * Reads the messages that become dead letters. Records cannot wait for the archive, because they are written in order.
 * So a letter that needs an archived body is put off while that body is fetched, and a later try finds the body here.
 */
export class DeadLetterDrafts {
  readonly #views: Pick<Views, 'entry'>;
  readonly #bodies: Bodies;
  readonly #clock: Clock;
  readonly #onCorruption: (corruption: DataCorruption) => void;
  /**
   * The bodies fetched for letters that wait, by id, until they are used. They are kept here because the cache of the
   * archive is too small for the objects of a whole batch.
   */
  readonly #fetched = new Map<string, CompleteEntry>();

  constructor(
    views: Pick<Views, 'entry'>,
    bodies: Bodies,
    clock: Clock,
    onCorruption: (corruption: DataCorruption) => void,
  ) {
    this.#clock = clock;
    this.#views = views;
    this.#bodies = bodies;
    this.#onCorruption = onCorruption;
  }

  /** Whether `draftsOf` can read a message now. If not, starts to fetch its body, or reports its corruption. */
  canCopy({ origin, seq }: LogPosition): boolean {
    try {
      const stored = this.#views.entry(origin, seq);
      if (stored === undefined || isComplete(stored) || this.#fetched.has(stored.id)) return true;
      const ready = this.#bodies.ready(stored);
      if (ready !== undefined) {
        this.#keep([ready]);
        return true;
      }
      // After a failure, the next try fetches it again.
      this.#bodies.complete([stored]).then(
        (fetched) => this.#keep(fetched),
        () => undefined,
      );
    } catch (error) {
      if (error instanceof DataCorruption) this.#onCorruption(error);
      else if (!isArchiveFailure(error)) throw error;
    }
    return false;
  }

  /** Throws `DataCorruption` or `ARCHIVE_UNAVAILABLE`, unless `canCopy` has just returned true for each letter. */
  draftsOf(letters: readonly DeadLetter[]): EntryDraft[] {
    return letters.flatMap((letter) => {
      const stored = this.#views.entry(letter.origin, letter.seq);
      // Nothing is left to copy of an erased message.
      if (stored === undefined) return [];
      const complete = isComplete(stored) ? stored : (this.#fetched.get(stored.id) ?? this.#bodies.ready(stored));
      if (complete === undefined) throw archiveFailure('the body of a dead letter is being fetched');
      this.#fetched.delete(stored.id);
      return [deadLetterDraft(letter, complete)];
    });
  }

  #keep(entries: readonly CompleteEntry[]): void {
    for (const entry of entries) this.#fetched.set(entry.id, entry);
    // The timer keeps only the ids, so that bodies can be freed as soon as they are used.
    const ids = entries.map(({ id }) => id);
    const forget = (): void => {
      for (const id of ids) this.#fetched.delete(id);
    };
    this.#clock.setTimer(forget, keepMs).unref();
  }
}
