import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Task } from '../background/scheduler.ts';
import { endedNotes } from '../store/indexes/spent-keys.ts';
import type { LogStore } from '../store/log-store.ts';

/** The most notes that one transaction deletes. Commits wait a few milliseconds meanwhile. */
const maxNotes = 1_000;

/** Deletes the notes of idempotency keys that are no longer spent. `clock` must not be ahead of most members. */
export function forgettingSpentKeys(store: Pick<LogStore, 'maintain'>, clock: Clock): Task {
  return {
    name: 'forgetting the idempotency keys of erased messages',
    everyMs: 30_000,
    step: () =>
      store.maintain((batch) => {
        const ended = endedNotes(batch, clock.wallMs()).take(maxNotes).toArray();
        for (const key of ended) batch.delete('meta', key);
        return ended.length === maxNotes ? 'more' : undefined;
      }),
  };
}
