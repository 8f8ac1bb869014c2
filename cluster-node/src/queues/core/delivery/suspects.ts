import type { GroupState } from '../groups/group-state.ts';
import type { Message } from '../message.ts';

/** The reason of a failed attempt whose worker has reported nothing. */
export const leaseEndedReason = 'the worker did not settle it in time';

/** Workers also die for other reasons, so the first failure is not suspicious if the group has attempts to spare. */
const usualFailures = 2;

/**
 * Messages that have failed repeatedly, the last time because their worker vanished. One of them may crash it, and the
 * others with it. They are delivered one at a time, so that only this one uses up its attempts.
 */
export class Suspects {
  readonly #state: GroupState;
  readonly #waiting = new Set<Message>();
  #current: Message | undefined;

  constructor(state: GroupState) {
    this.#state = state;
  }

  /** Keeps a message that is due if it has to wait for another suspect. Returns whether it does. */
  detain(message: Message): boolean {
    if (!this.#isBusy || !this.#isSuspect(message)) return false;
    this.#waiting.add(message);
    return true;
  }

  isDetained(message: Message): boolean {
    return this.#isBusy && this.#waiting.has(message);
  }

  /** Takes the next message that was kept, if it is its turn. */
  take(): Message | undefined {
    if (this.#isBusy) return undefined;
    for (const message of this.#waiting) {
      this.#waiting.delete(message);
      if (message.state === 'waiting') return message;
    }
    return undefined;
  }

  /** A worker has the message. */
  leased(message: Message): void {
    if (!this.#isSuspect(message)) {
      if (this.#current === message) this.#current = undefined;
      return;
    }
    this.#waiting.delete(message);
    if (!this.#isBusy) this.#current = message;
  }

  get #isBusy(): boolean {
    return this.#current?.state === 'leased' || this.#current?.state === 'deciding';
  }

  #isSuspect({ failures, position }: Message): boolean {
    const fewest = Math.max(1, Math.min(usualFailures, this.#state.rules.maxAttempts - usualFailures));
    return failures >= fewest && this.#state.failure(position)?.reason === leaseEndedReason;
  }
}
