import type { buildConnector } from 'undici';

/**
 * Connections that a client may always open at the same time. A node of a small cluster has about twenty clients, and
 * accepts only about ten connections a second when it has no spare CPU time.
 */
const lowestLimit = 2;
/** A connection that takes longer has waited for a busy server. This is enough for a handshake across an ocean. */
const promptMs = 500;

/**
 * Holds requests back while several connections are being opened, so that each request takes the first connection that
 * is free.
 *
 * Node accepts one connection in each turn of its event loop, but serves all open connections. If every request opened
 * its own connection, a busy server would spend its time on handshakes, while the open connections went idle and were
 * closed. The limit starts low in each burst, and grows with each connection that the server accepts promptly.
 */
export class OpeningLimit {
  readonly #hasFreeConnection: () => boolean;
  /** In the order of their arrival. */
  readonly #held = new Set<() => void>();
  #opening = 0;
  #limit = lowestLimit;

  constructor(hasFreeConnection: () => boolean) {
    this.#hasFreeConnection = hasFreeConnection;
  }

  /** Returns the function with which the client must open its connections. */
  counting(connect: buildConnector.connector): buildConnector.connector {
    return (address, done) => {
      const startedMs = performance.now();
      if (this.#opening++ === 0) this.#limit = lowestLimit;
      connect(address, (...result) => {
        this.#opening--;
        this.#limit = performance.now() - startedMs < promptMs ? this.#limit + 1 : lowestLimit;
        done(...result);
        this.release();
      });
    };
  }

  /** Calls `send` in its turn, which is usually now. The returned function withdraws a request that is still held. */
  admit(send: () => void): () => void {
    this.#held.add(send);
    this.release();
    return () => this.#held.delete(send);
  }

  /** Sends the requests whose turn it is. Must be called whenever a connection has become free. */
  release(): void {
    for (const send of this.#held) {
      if (this.#opening >= this.#limit && !this.#hasFreeConnection()) return;
      this.#held.delete(send);
      send();
    }
  }

  /** Sends all requests, for a client that is about to close. */
  releaseAll(): void {
    for (const send of this.#held) {
      this.#held.delete(send);
      send();
    }
  }
}
