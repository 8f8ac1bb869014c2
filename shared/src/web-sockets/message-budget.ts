import type { Clock } from '../ports/clock.ts';

/**
 * Messages that a client may send in a burst, and per second on average. The gateway counts a WebSocket as one request,
 * so its messages are limited here. A page opens only a few subscriptions.
 */
const messageBurst = 200;
export const messagesPerSecond = 20;

/** The close code for a client that sends more. Clients reconnect after this code. */
export const tryAgainLater = 1013;

/** A token bucket for the messages of one client. */
export class MessageBudget {
  readonly #clock: Clock;
  #left = messageBurst;
  #countedMs: number;

  constructor(clock: Clock) {
    this.#clock = clock;
    this.#countedMs = clock.monotonicMs();
  }

  take(): boolean {
    const nowMs = this.#clock.monotonicMs();
    this.#left = Math.min(messageBurst, this.#left + ((nowMs - this.#countedMs) * messagesPerSecond) / 1_000) - 1;
    this.#countedMs = nowMs;
    return this.#left >= 0;
  }
}
