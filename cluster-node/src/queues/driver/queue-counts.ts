import type { QueueEffect } from '../core/events.ts';

/** What has happened at the queues that this node delivered, since it started. */
export class QueueCounts {
  delivered = 0;
  /** Attempts that failed: workers said so, or let their time run out. */
  failed = 0;
  deadLetters = 0;
  /** Settlements by workers that no longer had the message. */
  late = 0;

  /** Call this for every effect of the queues. */
  note(effect: QueueEffect): void {
    if (effect.type === 'leased') this.delivered += effect.deliveries.length;
    else if (effect.type === 'settled') this.late += effect.results.filter((result) => result === 'late').length;
  }

  /** Call this only for writes that have succeeded. Failed writes are repeated. */
  noteWritten(failed: number, deadLetters: number): void {
    this.failed += failed;
    this.deadLetters += deadLetters;
  }
}
