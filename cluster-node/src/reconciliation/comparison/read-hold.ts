/**
 * The longest time for which reads are held back, in milliseconds. A comparison can wait for an absent member or an
 * operator, and no other node may be able to serve the reads. Clients retry for three times as long.
 */
const maxHoldMs = 10_000;

/**
 * Holds back reads with a consistency token while this node may have stale messages. For example, the node has copied a
 * pruned range that once contained an erasure. Its vector then covers the token of that erasure, but the node would
 * still return the erased message.
 */
export class ReadHold {
  readonly #onOverdue: () => void;
  #state: 'open' | 'holding' | 'overdue' = 'open';
  #endMs = 0;

  /** `onOverdue` is called when a hold ends although this node may still have stale messages. */
  constructor(onOverdue: () => void) {
    this.#onOverdue = onOverdue;
  }

  get isHolding(): boolean {
    return this.#state === 'holding';
  }

  note(mayHaveStaleMessages: boolean, nowMs: number): void {
    if (!mayHaveStaleMessages) {
      this.#state = 'open';
    } else if (this.#state === 'open') {
      this.#state = 'holding';
      this.#endMs = nowMs + maxHoldMs;
    } else if (this.#state === 'holding' && nowMs >= this.#endMs) {
      this.#state = 'overdue';
      this.#onOverdue();
    }
  }
}
