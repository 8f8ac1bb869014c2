import type { QueueEffect } from '../core/events.ts';

/** What has happened at the queues that this node delivered, since it started. */
export class QueueCounts {
  #delivered = 0;
  #failed = 0;
  #deadLetters = 0;
  #late = 0;

  get delivered(): number {
    return this.#delivered;
  }

  /** Attempts that failed: workers said so, or let their time run out. */
  get failed(): number {
    return this.#failed;
  }

  get deadLetters(): number {
    return this.#deadLetters;
  }

  /** Settlements by workers that no longer had the message. */
  get late(): number {
    return this.#late;
  }

  /** Call this for every effect of the queues. */
  note(effect: QueueEffect): void {
    if (effect.type === 'leased') this.#delivered += effect.deliveries.length;
    else if (effect.type === 'settled') this.#late += effect.results.filter((result) => result === 'late').length;
  }

  /** Call this only for writes that have succeeded. Others are repeated. */
  noteWritten(failed: number, deadLetters: number): void {
    this.#failed += failed;
    this.#deadLetters += deadLetters;
  }
}
