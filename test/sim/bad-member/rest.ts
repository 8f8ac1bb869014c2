/**
 * Time in milliseconds for which all nodes must run and reach each other, so that one with a new disk can catch up and
 * fetch what it lacks. A node waits up to ten seconds for bodies that a peer has left out.
 */
export const restMs = 13_000;

/** Tells whether the cluster has had ample time to copy its messages. Without that, a loss would be inevitable. */
export class Rest {
  /** Whether there was a rest since the last change of a disk. */
  isOver = true;
  /** The simulated time at which the latest rest began. Every node could copy what others had then. */
  beganMs = Number.NEGATIVE_INFINITY;
  #calmSinceMs = 0;

  /** `isCalm`: whether all nodes run and reach each other now. */
  note(nowMs: number, isCalm: boolean): void {
    if (!isCalm) this.#calmSinceMs = nowMs;
    if (nowMs - this.#calmSinceMs < restMs) return;
    this.isOver = true;
    this.beganMs = nowMs - restMs;
  }

  diskChanged(nowMs: number): void {
    this.isOver = false;
    this.#calmSinceMs = nowMs;
  }
}
