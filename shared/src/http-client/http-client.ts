import { type Duplex, Readable } from 'node:stream';
import { type buildConnector, type Dispatcher, Pool } from 'undici';
import { Connection, type ConnectionHandler } from './connection.ts';
import type { Flow, HttpRequestOptions, OutgoingRequest, ReceivedHeaders, ResponseSink } from './exchange.ts';
import { OpeningLimit } from './opening-limit.ts';

export interface HttpClientOptions {
  /** See `connector`. */
  readonly connect: buildConnector.connector;
  /** Additional requests wait for a free connection. Default: no limit. */
  readonly maxConnections?: number;
  /** Whether the client opens only a few connections at a time; see `OpeningLimit`. */
  readonly opensGradually?: boolean;
  /** Longest time until the head of a response. Default: no limit. */
  readonly headMs?: number;
  /** Longest time without data during the body of a response. Default: no limit. */
  readonly silenceMs?: number;
  /** After this time, an idle connection is closed. */
  readonly idleMs?: number;
}

/**
 * Shorter than the 5 s after which Node's HTTP servers close idle connections: a request sent on a closing connection
 * is lost.
 */
const defaultIdleMs = 4_000;

/**
 * The size limit for the headers of a response. A sign-in can set a dozen cookies of 4 KiB. With the gateway's own
 * headers added, this size still fits into the 64 KiB that Node sends by HTTP/2.
 */
export const maxResponseHeaderBytes = 48 * 1024;

/**
 * Sends requests by HTTP/1.1 to one server, with undici's `dispatch`. The client does not retry, follows no redirects
 * and ignores the proxy settings of the environment. Callers limit how many requests are open.
 */
export class HttpClient {
  readonly #pool: Pool;
  readonly #opening: OpeningLimit | undefined;
  #closed: Promise<void> | undefined;

  /** Only the origin of `url` is used. */
  constructor(url: string, options: HttpClientOptions) {
    const { maxConnections, headMs = 0, silenceMs = 0, idleMs = defaultIdleMs } = options;
    const opening = options.opensGradually ? new OpeningLimit(() => this.#pool.stats.free > 0) : undefined;
    const connect = opening?.counting(options.connect) ?? options.connect;
    this.#opening = opening;
    const limits = {
      maxHeaderSize: maxResponseHeaderBytes,
      headersTimeout: headMs,
      bodyTimeout: silenceMs,
      keepAliveTimeout: idleMs,
      keepAliveMaxTimeout: idleMs,
    };
    this.#pool = new Pool(new URL(url).origin, {
      connect,
      connections: maxConnections ?? null,
      allowH2: false,
      factory: (origin) => {
        const connection = new Connection(origin, limits, connect);
        if (opening === undefined) return connection;
        // The pool's listener runs after this listener, and only then is the connection counted as free.
        connection.on('drain', () => queueMicrotask(() => opening.release()));
        leavePoolWhenClosed(connection);
        return connection;
      },
    });
  }

  /**
   * Never throws: `sink` gets all errors, possibly before this returns. Without `maxConnections`, the headers may be
   * changed afterwards.
   */
  send(
    { method, path, headers, body, upgrade, closesConnection }: HttpRequestOptions,
    sink: ResponseSink,
  ): OutgoingRequest {
    const request = new DispatchedRequest(body, sink);
    // undici does not change the headers.
    const options = {
      method,
      path,
      headers: headers as string[],
      body: body ?? null,
      upgrade: upgrade ? 'websocket' : null,
      // `reset` is left out instead of being `false`, which would make undici keep even the connections that its own
      // rules close.
      ...(closesConnection && { reset: true }),
    };
    if (this.#opening === undefined) this.#pool.dispatch(options, request);
    else request.withdraw = this.#opening.admit(() => this.#pool.dispatch(options, request));
    return request;
  }

  /** Accepts no more requests. Resolves when the open requests have ended and all connections are closed. */
  close(): Promise<void> {
    this.#opening?.releaseAll();
    this.#closed ??= this.#pool.close();
    return this.#closed;
  }

  /** Closes all connections now. Open requests fail. */
  destroy(): void {
    const destroyed = this.#pool.destroy();
    this.#closed ??= destroyed;
    this.#opening?.releaseAll();
  }
}

/**
 * The pool gives a request to its first idle member, even if that member must connect again while a later member is
 * open. The pool removes only members that report a connection error.
 */
function leavePoolWhenClosed(connection: Connection): void {
  connection.on('disconnect', (origin, targets, error) =>
    // By then, the pool may have given the connection a request that was waiting.
    queueMicrotask(() => {
      if (connection.stats.size === 0) connection.emit('connectionError', origin, targets, error);
    }),
  );
}

type Controller = Dispatcher.DispatchController;

const cancelled = new Error('the request was cancelled');

/** Translates undici's events for one request into the calls of `ResponseSink`. */
class DispatchedRequest implements ConnectionHandler, OutgoingRequest, Flow {
  sent = false;
  connection: Connection | undefined = undefined;
  /** Removes this request from the requests that are held back. */
  withdraw: (() => void) | undefined = undefined;
  readonly #body: HttpRequestOptions['body'];
  /** Undefined once the request has ended. */
  #sink: ResponseSink | undefined;
  /** Undefined before the request has a connection, and once it has ended. */
  #controller: Controller | undefined = undefined;
  /** What is missing of the response's body. Not a number unless the response states its length. */
  #missingBytes = Number.NaN;
  #needsCleanClose = false;

  constructor(body: HttpRequestOptions['body'], sink: ResponseSink) {
    this.#body = body;
    this.#sink = sink;
  }

  cancel(): void {
    const controller = this.#controller;
    this.#end();
    this.withdraw?.();
    controller?.abort(cancelled);
  }

  /**
   * Does nothing after the last byte: undici would fail the complete response if the server closed the connection
   * during the pause.
   */
  pause(): void {
    if (this.#missingBytes !== 0) this.#controller?.pause();
  }

  resume(): void {
    this.#controller?.resume();
  }

  onRequestStart(controller: Controller): void {
    // undici cannot cancel a request that waits for a connection. Throwing drops the request and keeps the connection;
    // `abort` would close the connection.
    if (this.#sink === undefined) throw cancelled;
    this.#controller = controller;
    this.sent = true;
  }

  onRequestUpgrade(_controller: Controller, _status: number, headers: ReceivedHeaders, socket: Duplex): void {
    this.#end()?.upgraded(headers, socket.pause());
  }

  onResponseStart(_controller: Controller, status: number, headers: ReceivedHeaders): void {
    if (status < 102) throw new Error(`received the unexpected status ${status}`);
    if (status < 200) {
      this.#sink?.interim(status, headers);
      return;
    }
    const { 'content-length': length, 'transfer-encoding': coding } = headers;
    this.#missingBytes = Number(length);
    // Simple servers reset the connection after an error, because they have not read the body of the request.
    this.#needsCleanClose = length === undefined && coding === undefined && status < 400;
    this.#sink?.started(status, headers, this);
  }

  onResponseData(_controller: Controller, chunk: Buffer): void {
    this.#missingBytes -= chunk.length;
    if (chunk.length > 0) this.#sink?.received(chunk);
  }

  onResponseEnd(): void {
    const error = this.#needsCleanClose ? this.connection?.error : undefined;
    if (error === undefined) this.#end()?.ended();
    else this.#end()?.failed(error, true);
  }

  onResponseError(_controller: Controller, error: Error): void {
    this.#end()?.failed(error, this.sent);
  }

  /** Returns the sink for its last call, unless the request has ended before. */
  #end(): ResponseSink | undefined {
    const sink = this.#sink;
    this.#sink = undefined;
    this.#controller = undefined;
    if (this.sent && this.#body instanceof Readable) this.#body.destroy();
    return sink;
  }
}
