import type { PositionMap } from '../collections/position-map.ts';
import type { MessagePosition } from '../message.ts';

/** Time after which a message that could not be read is tried again, in milliseconds. Repairs take less. */
export const rereadMs = 5_000;
/**
 * Longest wait for the repair of one message, in milliseconds. A repair takes seconds, and is tried again every minute
 * if no peer has a copy. Without any copy, the group must not stop permanently.
 */
const maxWaitMs = 120_000;

/**
 * Keeps the order of a group while one of its messages is corrupted. The key of the corrupted message is not known, so
 * every message that is read later waits if it has a key.
 */
export class RepairWait {
  readonly #foundMs: PositionMap<number>;
  #untilMs = 0;

  /**
   * `foundMs`: when the owner first read each corrupted message. The map outlives the group's queue in memory.
   * Otherwise the wait would start again each time a rare worker has the group loaded.
   */
  constructor(foundMs: PositionMap<number>) {
    this.#foundMs = foundMs;
  }

  /** Monotonic time until which a message that is read now has to wait. */
  untilMs({ key }: MessagePosition): number {
    return key === undefined ? 0 : this.#untilMs;
  }

  /** A message was read, and is corrupted. */
  begin(corrupted: MessagePosition, nowMs: number): void {
    const foundMs = this.#foundMs.get(corrupted) ?? nowMs;
    this.#foundMs.set(corrupted, foundMs);
    this.#untilMs = Math.max(this.#untilMs, foundMs + maxWaitMs);
  }

  /**
   * The message was repaired or erased. The backlog has to be read again, which finds any other messages that are still
   * corrupted.
   */
  end(corrupted: MessagePosition): void {
    this.#foundMs.delete(corrupted);
    this.#untilMs = 0;
  }
}
