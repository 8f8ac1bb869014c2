import type { GrapevineError } from '../client-error.ts';
import { pauseMs } from '../transport/retry.ts';

/**
 * Topics that got `QUEUE_FULL`. Their messages wait for as long as the server has asked, while the messages of other
 * topics are sent.
 */
export class FullTopics {
  readonly #untilMs = new Map<string, number>();

  has(topic: string): boolean {
    return this.#untilMs.has(topic);
  }

  /**
   * Returns the time at which the wait ends. The pause does not grow, because the queue would run empty during a long
   * pause.
   */
  add(topic: string, error: GrapevineError): number {
    const untilMs = this.#untilMs.get(topic) ?? Date.now() + pauseMs(0, error);
    this.#untilMs.set(topic, untilMs);
    return untilMs;
  }

  /**
   * Ends the waits that are over. Call it only between requests, or a message could overtake an earlier message of its
   * topic.
   */
  review(): void {
    for (const [topic, untilMs] of this.#untilMs) if (untilMs <= Date.now()) this.#untilMs.delete(topic);
  }

  /** Milliseconds until the first wait ends; undefined if no topic waits. */
  get waitMs(): number | undefined {
    return this.#untilMs.size === 0 ? undefined : Math.max(0, Math.min(...this.#untilMs.values()) - Date.now());
  }
}
