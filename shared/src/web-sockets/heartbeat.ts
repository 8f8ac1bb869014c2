import type { WebSocket } from 'ws';

/**
 * Milliseconds between two pings of a socket. Proxies close connections after 30 s or more without data; a ping costs
 * as much as two results.
 */
const pingMs = 25_000;
/** Sockets are pinged in this many groups, one after the other, so that results do not wait for thousands of pings. */
const groups = 10;
/**
 * Consecutive pings without a response that are allowed, because earlier data may still be on its way to the client.
 */
const maxUnanswered = 2;

/** Detects vanished clients and keeps the connections of the other clients open. */
export class Heartbeat {
  readonly #sockets = new Map<WebSocket, { readonly group: number; unanswered: number }>();
  /** Starts with the first socket, so that a server that fails to listen leaves no timer behind. */
  #timer: NodeJS.Timeout | undefined;
  #added = 0;
  #turn = 0;

  /** Pings a socket until it closes. */
  add(socket: WebSocket): void {
    this.#timer ??= setInterval(() => this.#ping(), pingMs / groups);
    const state = { group: this.#added++ % groups, unanswered: 0 };
    this.#sockets.set(socket, state);
    socket.on('pong', () => {
      state.unanswered = 0;
    });
    socket.on('close', () => this.#sockets.delete(socket));
  }

  stop(): void {
    clearInterval(this.#timer);
  }

  #ping(): void {
    const group = this.#turn++ % groups;
    for (const [socket, state] of this.#sockets) {
      if (state.group !== group) continue;
      if (state.unanswered++ < maxUnanswered) socket.ping();
      else socket.terminate();
    }
  }
}
