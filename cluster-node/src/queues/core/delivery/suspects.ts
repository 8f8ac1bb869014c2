import type { GroupState } from '../groups/group-state.ts';
import type { Message } from '../message.ts';

/** The reason of a failed attempt whose worker has reported nothing. */
export const leaseEndedReason = 'the worker did not settle it in time';

/**
 * The number of failed attempts that makes a message a suspect. Workers also die for other reasons, so one failure is
 * not suspicious, unless the group allows too few attempts to wait for a second failure.
 */
const usualFailures = 2;

/**
 * Messages that have failed repeatedly, the last time because their worker vanished. One such message may crash its
 * worker, so that all other messages of that worker fail too. Suspects are delivered one at a time, so that only the
 * harmful message uses up its attempts.
 */
export class Suspects {
  readonly #state: GroupState;
  readonly #waiting = new Set<Message>();
  #current: Message | undefined;

  constructor(state: GroupState) {
    this.#state = state;
  }

  /**
   * Keeps back a message that is due, if it is a suspect and another suspect is in flight. Returns whether the message
   * was kept back.
   */
  detain(message: Message): boolean {
    if (!this.#isBusy || !this.#isSuspect(message)) return false;
    this.#waiting.add(message);
    return true;
  }

  isDetained(message: Message): boolean {
    return this.#isBusy && this.#waiting.has(message);
  }

  /** Takes the next message that `detain` kept back, unless a suspect is in flight. */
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
