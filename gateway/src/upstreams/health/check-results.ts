import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';

/** What the regular health checks say about one instance. */
export class CheckResults {
  /** Only several results in a row change this value. It is true if there are no checks. */
  arePassing = true;
  /**
   * Whether the instance's process has passed a check (`ready`), or has only failed checks (`unready`). An instance
   * that need not pass a check is `ready` too. A BFF that is `isolated` has passed a check, but is avoided like an
   * instance that has not passed one.
   */
  readiness: 'unknown' | 'unready' | 'isolated' | 'ready' = 'ready';
  /** How many of the latest results in a row contradict `arePassing`. */
  #contrary = 0;

  /** Takes the result of a check, and returns whether it has changed `arePassing`. */
  add(hasPassed: boolean, { healthyAfter, unhealthyAfter }: GatewayConfig['healthCheck']): boolean {
    this.#contrary = hasPassed === this.arePassing ? 0 : this.#contrary + 1;
    const hasChanged = this.#contrary >= (hasPassed ? healthyAfter : unhealthyAfter);
    if (hasChanged) {
      this.arePassing = hasPassed;
      this.#contrary = 0;
    }
    if (hasPassed && this.arePassing) this.readiness = 'ready';
    return hasChanged;
  }
}
