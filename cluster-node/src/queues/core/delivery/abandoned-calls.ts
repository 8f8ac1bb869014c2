/** The most call ids that are remembered: enough for all requests that can wait in the sockets of a stalled node. */
const most = 10_000;

/**
 * The ids of the latest `lease` calls that their senders have given up. The ids are remembered because such a call can
 * arrive after the `abandon` event that names it, and must then get no messages.
 */
export class AbandonedCalls {
  readonly #calls = new Set<string>();

  add(calls: readonly string[]): void {
    for (const call of calls) this.#calls.add(call);
    for (const oldest of this.#calls) {
      if (this.#calls.size <= most) return;
      this.#calls.delete(oldest);
    }
  }

  has(call: string | undefined): boolean {
    return call !== undefined && this.#calls.has(call);
  }
}
