import type { AttemptedRequest } from '../engines/attempt.ts';

/**
 * Time over which the clients of streams are disconnected, in milliseconds. If all clients reconnected at once, they
 * would overwhelm the next instance.
 */
const spreadMs = 3_000;

/** The WebSockets, streams and long polls at one instance. */
export class OpenStreams extends Set<AttemptedRequest> {
  readonly #dismissed = new WeakSet<AttemptedRequest>();

  /**
   * Asks the clients of the streams to reconnect, as a stopping gateway does. Long polls end soon enough by themselves.
   */
  dismiss(): void {
    const streams = [...this].filter((stream) => !isWaitingPoll(stream) && !this.#dismissed.has(stream));
    for (const [index, stream] of streams.entries()) {
      this.#dismissed.add(stream);
      setTimeout(() => this.has(stream) && stream.client?.endStream?.(), (spreadMs * index) / streams.length).unref();
    }
  }
}

/** A route for long polls can serve WebSockets and streams too, as a route for socket.io does. */
function isWaitingPoll({ isLongPoll, client }: AttemptedRequest): boolean {
  return isLongPoll && client?.responseStartedMs === undefined;
}
