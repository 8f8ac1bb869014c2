import type { Duplex } from 'node:stream';
import type { WarnClosed } from '../../limit/closed-connections.ts';
import type { EdgeRequest, EdgeResponse, Step } from '../../request/request-context.ts';

/**
 * Requests that may wait on one connection; as many as HTTP/2 allows at once. Node stops reading only when responses
 * pile up, and these requests have no responses yet.
 */
const maxWaiting = 1_000;

/** The most recent request on a connection. */
export interface PipelinedRequest {
  readonly request: EdgeRequest;
  readonly response: EdgeResponse;
  /** True if the request is being handled; false while it waits for the responses to earlier requests. */
  started: boolean;
  /** The number of requests that wait on this connection. All requests of the connection share this object. */
  readonly queue: { waiting: number };
}

/**
 * Handles pipelined requests one after the other. In parallel, a read could overtake the write before it (RFC 9112
 * section 9.3.2), and one connection could cause any amount of work at once.
 */
export class Pipelining {
  readonly #latest = new WeakMap<Duplex, PipelinedRequest>();
  readonly #warnClosed: WarnClosed;

  constructor(warnClosed: WarnClosed) {
    this.#warnClosed = warnClosed;
  }

  readonly step: Step = (request, response, next) => {
    // Requests by HTTP/2 are independent of each other, and their number is limited.
    if (request.httpVersion === '2.0') return next();
    const { socket } = request;
    const previous = this.#latest.get(socket);
    const queue = previous?.queue ?? { waiting: 0 };
    const current = { request, response, started: previous === undefined || previous.response.closed, queue };
    this.#latest.set(socket, current);
    if (previous === undefined) return next();
    const start = (): void => {
      // No request may be handled after the last response of its connection (RFC 9112 section 9.6).
      if (socket.writable && previous.response.shouldKeepAlive) next();
    };
    if (current.started) return start();
    if (++queue.waiting > maxWaiting) {
      this.#warnClosed('pipelined requests', socket.remoteAddress);
      return void socket.destroy();
    }
    previous.response.once('close', () => {
      queue.waiting--;
      current.started = true;
      start();
    });
  };

  /** Returns the most recent request on this connection, if it is still open. */
  latest(socket: Duplex): PipelinedRequest | undefined {
    const current = this.#latest.get(socket);
    return current?.response.closed === true ? undefined : current;
  }
}
