import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Reads of pages that run at the same time. A few keep nodes busy; more would only make publishes wait behind them. */
const maxRunningPages = 4;
/**
 * Milliseconds after which a read is no longer treated as running. Such a read is waiting for data that its node does
 * not have yet, and must not hold up other reads meanwhile.
 */
const maxTurnMs = 1_000;

/** Never rejects. */
type Read = () => Promise<void>;

/**
 * Runs the reads of subscribers that are behind, a few at a time. Subjects take turns, so that a subject with many
 * reads cannot delay the others.
 */
export class ReadQueue {
  /** The waiting reads by subject, in the order of the subjects' next turns. A subscriber has at most one read here. */
  readonly #bySubject = new Map<string, Set<Read>>();
  /** The subject of each running read. */
  readonly #subjects: string[] = [];
  #running = 0;
  /** Reads that have begun so far. */
  started = 0;
  readonly #maxRunning: number;
  readonly #clock: Clock;

  constructor(clock: Clock, maxRunning = maxRunningPages) {
    this.#clock = clock;
    this.#maxRunning = maxRunning;
  }

  /** The read does not start before the current task has ended. */
  add(subject: string, read: Read): void {
    this.#bySubject.set(subject, (this.#bySubject.get(subject) ?? new Set<Read>()).add(read));
    if (this.#running < this.#maxRunning) void this.#work();
  }

  async #work(): Promise<void> {
    this.#running++;
    await Promise.resolve();
    for (let next = this.#next(); next !== undefined; next = this.#next()) {
      const { subject, read } = next;
      this.started++;
      this.#subjects.push(subject);
      const { promise: turn, resolve } = Promise.withResolvers<void>();
      const timer = this.#clock.setTimer(resolve, maxTurnMs).unref();
      await Promise.race([read(), turn]);
      timer.close();
      this.#subjects.splice(this.#subjects.indexOf(subject), 1);
    }
    this.#running--;
  }

  #next(): { readonly subject: string; readonly read: Read } | undefined {
    // One subject never gets all slots, because that subject could send tokens that make each of its reads wait at a
    // node.
    const hasFreeSlot = (subject: string): boolean =>
      this.#subjects.filter((one) => one === subject).length < this.#maxRunning - 1;
    const turn = this.#bySubject.entries().find(([subject]) => hasFreeSlot(subject));
    if (turn === undefined) return undefined;
    const [subject, reads] = turn;
    const [read] = reads;
    if (read !== undefined) reads.delete(read);
    this.#bySubject.delete(subject);
    if (reads.size > 0) this.#bySubject.set(subject, reads);
    return read && { subject, read };
  }
}
