/**
 * How long a client stays open for its running jobs after `close()`, in milliseconds. A job may follow a topic for
 * ever, or wait for a worker that has stopped too. Docker kills a process ten seconds after SIGTERM.
 */
const graceMs = 5_000;

/** The errors that the calls of closed clients throw. All clients share this set, because a job can use any client. */
const closeErrors = new WeakSet<object>();

/** Whether a job has thrown `error` only because a client was closed. */
export function isCausedByClose(error: unknown): boolean {
  return closeErrors.has(Object(error)) || closeErrors.has(Object(error).cause);
}

/** The two steps in which a client closes. Without running jobs, both happen at once. */
export class Shutdown {
  /** Is aborted first: workers take no new jobs. */
  readonly workers = new AbortController();
  /** Is aborted when the last job has ended, or after `graceMs`: streams end, and waits throw its reason. */
  readonly closing = new AbortController();
  readonly #disconnect: () => void;
  #runningJobs = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(disconnect: () => void) {
    this.#disconnect = disconnect;
  }

  begin(): void {
    this.workers.abort();
    if (this.#runningJobs === 0 || this.closing.signal.aborted) this.#finish();
    else this.#timer ??= setTimeout(() => this.#finish(), graceMs);
  }

  jobStarted(): void {
    this.#runningJobs++;
  }

  jobEnded(): void {
    if (--this.#runningJobs === 0 && this.workers.signal.aborted) this.#finish();
  }

  #finish(): void {
    clearTimeout(this.#timer);
    this.closing.abort();
    closeErrors.add(Object(this.closing.signal.reason));
    this.#disconnect();
  }
}
