import { documents } from '../documents/documents.ts';
import { endOfTurn } from '../transport/end-of-turn.ts';
import { resubscribe, type Transports } from '../transport/resubscribe.ts';
import { pause, reasonOf, throwIfAborted } from '../transport/retry.ts';
import { whenAborted } from '../transport/when-aborted.ts';
import { hasEnded, type JobStatusData } from './job-status.ts';

/** Jobs in one subscription: the API's limit. */
const jobsPerSubscription = 100;
/**
 * While other subscriptions are open, a new one waits this many milliseconds for more jobs. A connection accepts fewer
 * than 20 subscriptions a second.
 */
const gatherMs = 60;

interface Reader {
  readonly id: string;
  next(status: JobStatusData): void;
  fail(error: unknown): void;
}

/** The readers of one subscription. */
interface Batch {
  readonly readers: Set<Reader>;
  /** Aborted when the last reader has left. */
  readonly stop: AbortController;
}

/**
 * Follows the states of a client's jobs. Jobs of one group that are asked for at about the same time share a
 * subscription.
 */
export class JobWatcher {
  readonly #transports: Transports;
  /** By group, the batches that still take readers. */
  readonly #gathering = new Map<string, Batch>();
  readonly #batches = new Set<Batch>();
  readonly #closed: AbortSignal;

  constructor(transports: Transports, closed: AbortSignal) {
    this.#transports = transports;
    this.#closed = closed;
    whenAborted(closed, () => {
      for (const batch of this.#batches) fail(batch, reasonOf(closed));
    });
  }

  /**
   * Yields the status of a job and its changes, up to a final status. Throws the reason of `signal`, and errors that a
   * retry cannot solve.
   */
  async *watch(group: string, id: string, signal: AbortSignal | undefined): AsyncGenerator<JobStatusData, void> {
    throwIfAborted(this.#closed);
    throwIfAborted(signal);
    const unread: JobStatusData[] = [];
    let failure: { readonly error: unknown } | undefined;
    let wake = (): void => undefined;
    const reader: Reader = {
      id,
      next(status) {
        // A slow reader needs only the latest progress.
        if (unread.at(-1)?.state === status.state) unread.pop();
        unread.push(status);
        wake();
      },
      fail(error) {
        failure = { error };
        wake();
      },
    };
    const batch = this.#batchOf(group);
    batch.readers.add(reader);
    const cancel =
      signal &&
      whenAborted(signal, () => {
        leave(batch, reader);
        reader.fail(reasonOf(signal));
      });
    try {
      for (;;) {
        const status = unread.shift();
        if (status !== undefined) {
          yield status;
          if (hasEnded(status)) return;
        } else if (failure !== undefined) throw failure.error;
        else {
          await new Promise<void>((resolve) => {
            wake = resolve;
          });
        }
      }
    } finally {
      cancel?.();
      leave(batch, reader);
    }
  }

  #batchOf(group: string): Batch {
    const open = this.#gathering.get(group);
    if (open !== undefined && open.readers.size < jobsPerSubscription && !open.stop.signal.aborted) return open;
    const batch = { readers: new Set<Reader>(), stop: new AbortController() };
    const isBusy = [...this.#batches].some(({ stop }) => !stop.signal.aborted);
    this.#gathering.set(group, batch);
    this.#batches.add(batch);
    (isBusy ? pause(gatherMs) : endOfTurn())
      .then(() => this.#follow(group, batch))
      .catch((error: unknown) => fail(batch, error))
      .finally(() => this.#batches.delete(batch));
    return batch;
  }

  async #follow(group: string, batch: Batch): Promise<void> {
    if (this.#gathering.get(group) === batch) this.#gathering.delete(group);
    const { readers, stop } = batch;
    if (stop.signal.aborted) return;
    const variables = {
      group,
      /** After a lost connection, the subscription is renewed only for the jobs that have not ended. */
      get ids(): string[] {
        return Array.from(readers, ({ id }) => id);
      },
    };
    const statuses = resubscribe<JobStatusData>(this.#transports, documents.jobUpdates, variables, stop.signal);
    for await (const { event: status } of statuses) {
      for (const reader of readers) {
        if (reader.id !== status.id) continue;
        reader.next(status);
        if (hasEnded(status)) leave(batch, reader);
      }
    }
  }
}

function leave({ readers, stop }: Batch, reader: Reader): void {
  readers.delete(reader);
  if (readers.size === 0) stop.abort();
}

function fail({ readers, stop }: Batch, error: unknown): void {
  for (const reader of readers) reader.fail(error);
  stop.abort();
}
