import type { WebSocket } from 'ws';

/** Characters between two pings. A client that reads 4 KB a second responds to a ping within 20 s. */
const stepCharacters = 64 * 1024;

/**
 * Shows that a client reads, by numbered pings between its messages. The TCP connection does not show that: the buffers
 * of the system and of proxies take megabytes, and report free space only after much of that was read. `Heartbeat`
 * takes the pongs as signs of life too.
 */
export class ReadProgress {
  readonly #webSocket: WebSocket;
  #charactersSincePing = 0;
  #lastPing = 0;
  #lastPong = 0;

  constructor(webSocket: WebSocket) {
    this.#webSocket = webSocket;
  }

  /** Call this method after each complete message. */
  sent(characters: number): void {
    this.#charactersSincePing += characters;
    if (this.#charactersSincePing < stepCharacters) return;
    this.#charactersSincePing = 0;
    this.#webSocket.ping(String(++this.#lastPing));
  }

  /**
   * Call this method for each pong. A client may skip pings, and send pongs without a ping (RFC 6455 section 5.5.3).
   */
  isShownBy(pong: Buffer): boolean {
    const number = Number(String(pong));
    if (!Number.isInteger(number) || number <= this.#lastPong || number > this.#lastPing) return false;
    this.#lastPong = number;
    return true;
  }
}
