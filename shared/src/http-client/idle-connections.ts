import type { Clock } from '../clock.ts';
import type { Connection } from './connection.ts';

/** Enough for the usual concurrency, without holding many sockets of an idle service. */
const maxIdle = 256;
/** Shorter than the 5 s after which Node's HTTP servers close idle connections: a request sent on a closing connection is lost. */
const maxIdleMs = 4_000;
/** Distance from a time that the server names, whose clock started before its response arrived. */
const marginMs = 2_000;
/** Time between two searches for expired connections. One timer for each would cost more than a short request. */
const sweepMs = 1_000;

/** Connections that wait for a request. The one that was used last is reused first, so that the others can expire. */
export class IdleConnections {
  readonly #clock: Clock;
  readonly #connections: Connection[] = [];
  #sweeper: NodeJS.Timeout | undefined;

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  /** Closes the connection if it is not worth keeping. `serverIdleMs`: when the server would close it. */
  add(connection: Connection, serverIdleMs: number): void {
    const idleMs = Math.min(maxIdleMs, serverIdleMs - marginMs);
    if (idleMs <= 0 || this.#connections.length >= maxIdle) {
      connection.close();
      return;
    }
    connection.usableUntilMs = this.#clock.monotonicMs() + idleMs;
    this.#connections.push(connection);
    this.#sweeper ??= setInterval(() => this.#sweep(), sweepMs).unref();
  }

  take(): Connection | undefined {
    const nowMs = this.#clock.monotonicMs();
    for (;;) {
      const connection = this.#connections.pop();
      if (connection === undefined || nowMs < connection.usableUntilMs) return connection;
      connection.close();
    }
  }

  delete(connection: Connection): void {
    const index = this.#connections.indexOf(connection);
    if (index !== -1) this.#connections.splice(index, 1);
  }

  closeAll(): void {
    for (const connection of this.#connections.splice(0)) connection.close();
  }

  #sweep(): void {
    const nowMs = this.#clock.monotonicMs();
    for (const expired of this.#connections.filter(({ usableUntilMs }) => nowMs >= usableUntilMs)) expired.close();
    if (this.#connections.length > 0) return;
    clearInterval(this.#sweeper);
    this.#sweeper = undefined;
  }
}
