import { covers, type Vector } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import type { ClosedLogs, NewestClosing } from './closed-logs.ts';

/**
 * The sizes of a node's logs, as a vector with an entry for each log and as a vector that names closed logs together.
 * Both are kept up to date, so reading the second vector takes the same time however many logs are closed.
 */
export class LogSizes {
  readonly #closedLogs: ClosedLogs;
  readonly #all = new Map<string, number>();
  #summary = new Map<string, number>();
  /**
   * The closing for which `#summary` was built. Undefined if there is no closing, or the summary must be built again.
   */
  #closing: NewestClosing | undefined;

  constructor(closedLogs: ClosedLogs) {
    this.#closedLogs = closedLogs;
  }

  /** Has an entry for each log. */
  get all(): Vector {
    return this.#all;
  }

  set(origin: string, size: number): void {
    // A log that became shorter may be missing entries that a closing covers.
    if (size < (this.#all.get(origin) ?? 0)) this.delete(origin);
    this.#all.set(origin, size);
    this.#summarise(origin, size);
  }

  delete(origin: string): void {
    this.#all.delete(origin);
    this.#summary.delete(origin);
    this.#closing = undefined;
  }

  /** The closing that `summary` contains, if it contains one. */
  get closing(): NewestClosing | undefined {
    return this.summary() === this.#summary ? this.#closing : undefined;
  }

  /**
   * The vector with one entry for all closed logs. The result changes with the logs, so copy the vector before you wait
   * for anything.
   */
  summary(): Vector {
    const { newest, closed } = this.#closedLogs;
    if (newest === undefined) return this.#all;
    if (newest !== this.#closing) {
      // `closedLogs` may already include a commit that `#all` does not have yet. The summary would then mix sizes from
      // two moments, but peers rely on all sizes being from the same moment (`StableClocks`). So list each log instead.
      if (!covers(this.#all, closed)) return this.#all;
      this.#closing = newest;
      this.#summary = new Map([[newest.origin, newest.size]]);
      for (const [origin, size] of this.#all) this.#summarise(origin, size);
    }
    return this.#summary;
  }

  #summarise(origin: string, size: number): void {
    if (this.#closedLogs.closed.get(origin) === size) this.#summary.delete(origin);
    else this.#summary.set(origin, size);
  }
}
