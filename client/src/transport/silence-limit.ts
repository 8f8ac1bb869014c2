/**
 * The client pings the server in this interval, in milliseconds. A frozen server is noticed after two intervals at the
 * latest.
 */
export const pingMs = 4_500;
/** How many ping intervals a ping may stay without a response on a slow network: about half a minute. */
const patientIntervals = 6;
/** How long losses are remembered, in milliseconds. */
const memoryMs = 300_000;

/**
 * How long the WebSockets of a client may be silent. On a slow network, one large message can delay a pong, and would
 * do so on every new connection. So after two losses in short succession, connections get more time for a while.
 */
export class SilenceLimit {
  #lostAtMs = Number.NEGATIVE_INFINITY;
  #patientUntilMs = 0;

  /** How many ping intervals may pass without any message before a connection is treated as lost. */
  get intervals(): number {
    return Date.now() < this.#patientUntilMs ? patientIntervals : 1;
  }

  /** Records that a connection was lost through silence. Connections that are lost together count once. */
  exceeded(): void {
    const nowMs = Date.now();
    const sinceMs = nowMs - this.#lostAtMs;
    if (sinceMs > pingMs && sinceMs < memoryMs) this.#patientUntilMs = nowMs + memoryMs;
    this.#lostAtMs = nowMs;
  }
}
