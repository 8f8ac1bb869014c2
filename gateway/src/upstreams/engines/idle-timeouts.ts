import { LinkedList, ListEntry } from '../../collections/linked-list.ts';

/** Precision of the timeouts: an attempt ends at most two ticks late. */
const tickMs = 100;
/** Ticks without activity after which `onQuiet` is called. Most responses have arrived by then. */
const quietTicks = 3;

/** Something with an idle timeout. */
export abstract class TimeoutEntry extends ListEntry {
  /** `IdleTimeouts.tick` at the entry's last activity. */
  lastActiveTick = 0;
  /** Ticks without activity after which the entry times out. */
  abstract readonly timeoutTicks: number;
  /** Called in every tick after a short time without activity. */
  abstract onQuiet(): void;
  /** Called when the entry has timed out. */
  abstract onTimeout(): void;
}

/**
 * Checks the idle timeouts of all entries with one timer, which runs only while there are entries. One timer per
 * attempt, reset whenever data arrives, would cost more than this regular check.
 */
export class IdleTimeouts {
  readonly #entries = new LinkedList<TimeoutEntry>();
  #timer: NodeJS.Timeout | undefined;
  #tick = 0;

  /** The current time in ticks. */
  get tick(): number {
    return this.#tick;
  }

  /** Returns the ticks that last at least `ms`. One tick is added, because the current tick may be nearly over. */
  static timeoutTicks(ms: number): number {
    return Math.ceil(ms / tickMs) + 1;
  }

  add(entry: TimeoutEntry): void {
    entry.lastActiveTick = this.#tick;
    this.#entries.add(entry);
    this.#timer ??= setInterval(() => this.#check(), tickMs);
  }

  delete(entry: TimeoutEntry): void {
    this.#entries.delete(entry);
  }

  #check(): void {
    this.#tick++;
    for (const entry of this.#entries) {
      const ticks = this.#tick - entry.lastActiveTick;
      if (ticks >= entry.timeoutTicks) entry.onTimeout();
      else if (ticks >= quietTicks) entry.onQuiet();
    }
    if (this.#entries.size > 0) return;
    clearInterval(this.#timer);
    this.#timer = undefined;
  }
}
