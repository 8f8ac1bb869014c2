/** The worst score. With a higher score, a busy node would hardly detect failures at all (Lifeguard uses 8). */
const worst = 8;

/**
 * How reliably this node detects failures of other nodes, after Lifeguard (Dadgar, Phillips, Currey, 2018). A node
 * whose own rounds are late, or that other nodes suspect, waits longer before it suspects other nodes.
 */
export class LocalHealth {
  #score = 0;

  /** From 0 (healthy) to 8 (worst). */
  get score(): number {
    return this.#score;
  }

  /** The factor for timeouts of other members: 1 to 9. */
  get multiplier(): number {
    return 1 + this.#score;
  }

  /** Records that a round began `lateMs` after it was due. A round is late after a whole interval. */
  round(lateMs: number, intervalMs: number): void {
    if (lateMs > intervalMs) this.#score = Math.min(worst, this.#score + 1);
    else this.#score = Math.max(0, this.#score - 1);
  }

  /** Records that another node suspected this node. */
  accused(): void {
    this.#score = Math.min(worst, this.#score + 1);
  }
}
