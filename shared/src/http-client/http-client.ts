import type { buildConnector } from 'undici';
import type { Clock } from '../clock.ts';
import { ClientRequest } from './client-request.ts';
import { Connection, type ConnectionOwner } from './connection.ts';
import type { HttpRequestOptions, OutgoingRequest, ResponseSink } from './exchange.ts';
import { IdleConnections } from './idle-connections.ts';
import { type RequestHead, requestHead } from './request-head.ts';
import { ResponseHeads } from './response-head.ts';

export interface HttpClientOptions {
  /** See `connector`. */
  readonly connect: buildConnector.connector;
  /** Further requests wait for a free connection, until they are cancelled. Default: no limit. */
  readonly maxConnections?: number;
  readonly clock: Clock;
}

const neverSent: OutgoingRequest = { sent: false, cancel: () => {} };

/**
 * Sends requests by HTTP/1.1 to one server, and reuses its connections. It has no timeouts for responses and does not retry: callers know
 * better when to do that, and limit how many requests are open. docs/decisions/0006 says why this is not a library.
 */
export class HttpClient {
  readonly #address: buildConnector.Options & { readonly host: string };
  readonly #connect: buildConnector.connector;
  readonly #maxConnections: number;
  readonly #heads = new ResponseHeads();
  readonly #open = new Set<Connection>();
  readonly #idle: IdleConnections;
  /** Requests without a connection, oldest first. */
  readonly #waiting: ClientRequest[] = [];
  /** Requests for which a connection is being opened. */
  readonly #connecting = new Set<ClientRequest>();
  #isDispatchDue = false;
  /** Set once the client accepts no more requests. */
  #closed: PromiseWithResolvers<void> | undefined;

  /** Only the origin of `url` is used. */
  constructor(url: string, { connect, maxConnections = Number.POSITIVE_INFINITY, clock }: HttpClientOptions) {
    const { protocol, host, hostname, port } = new URL(url);
    this.#address = { protocol, host, hostname: hostname.replace(/^\[|\]$/g, ''), port };
    this.#connect = connect;
    this.#maxConnections = maxConnections;
    this.#idle = new IdleConnections(clock);
  }

  /** Never throws: `sink` gets all errors, possibly before this returns. The headers may be changed afterwards. */
  send(options: HttpRequestOptions, sink: ResponseSink): OutgoingRequest {
    let head: RequestHead;
    try {
      if (this.#closed !== undefined) throw closedError();
      head = requestHead(options, this.#address.host);
    } catch (error) {
      sink.failed(error as Error, false);
      return neverSent;
    }
    const request = new ClientRequest(options, head, this.#heads, sink);
    this.#waiting.push(request);
    this.#dispatchSoon();
    return request;
  }

  /** Sends waiting requests now. It is for callers that have just waited for the event loop themselves, in an immediate or a timer. */
  dispatchNow(): void {
    this.#dispatch();
  }

  /** Accepts no more requests. Resolves when the open ones have ended and all connections are closed. */
  close(): Promise<void> {
    this.#closed ??= Promise.withResolvers();
    this.#dispatchSoon();
    return this.#closed.promise;
  }

  /** Closes all connections now. Open requests fail. */
  destroy(): void {
    void this.close();
    for (const request of [...this.#waiting, ...this.#connecting]) request.fail(closedError());
    for (const connection of this.#open) connection.close(closedError());
  }

  /**
   * Requests wait until the event loop has reported what has arrived on idle connections. Otherwise one could be sent where the server has
   * closed already, or get data that the server sent before as its response.
   */
  #dispatchSoon(): void {
    if (this.#isDispatchDue || (this.#waiting.length === 0 && this.#closed === undefined)) return;
    this.#isDispatchDue = true;
    setImmediate(this.#dispatch);
  }

  readonly #dispatch = (): void => {
    this.#isDispatchDue = false;
    // Sinks may send further requests meanwhile, which wait for the next turn.
    const { length } = this.#waiting;
    const first = this.#waiting.findIndex((request) => !request.hasEnded && !this.#start(request));
    this.#waiting.splice(0, first === -1 ? length : first);
    if (this.#closed === undefined || this.#waiting.length > 0) return;
    this.#idle.closeAll();
    if (this.#open.size + this.#connecting.size === 0) this.#closed.resolve();
  };

  /** Returns false if the request has to wait for a connection. */
  #start(request: ClientRequest): boolean {
    const idle = this.#idle.take();
    if (idle !== undefined) request.start(idle);
    else if (this.#open.size + this.#connecting.size < this.#maxConnections) this.#openFor(request);
    else return false;
    return true;
  }

  #openFor(request: ClientRequest): void {
    const opened: buildConnector.Callback = (error, socket) => {
      this.#connecting.delete(request);
      this.#dispatchSoon();
      if (error !== null) {
        request.fail(error);
        return;
      }
      const connection = new Connection(socket, this.#owner);
      this.#open.add(connection);
      if (request.hasEnded) connection.release(Number.POSITIVE_INFINITY);
      else request.start(connection);
    };
    this.#connecting.add(request);
    try {
      this.#connect(this.#address, opened);
    } catch (error) {
      opened(error as Error, null);
    }
  }

  readonly #owner: ConnectionOwner = {
    onIdle: (connection, serverIdleMs) => {
      this.#idle.add(connection, serverIdleMs);
      this.#dispatchSoon();
    },
    onGone: (connection) => {
      this.#open.delete(connection);
      this.#idle.delete(connection);
      this.#dispatchSoon();
    },
  };
}

function closedError(): Error {
  return new Error('the connections to this server are closed');
}
