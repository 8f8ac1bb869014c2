import type { Duplex, Readable } from 'node:stream';

/** A request to a server. */
export interface HttpRequestOptions {
  readonly method: string;
  /** Path and query. */
  readonly path: string;
  /**
   * Alternating names in lower case and values, without `host` and the headers of the connection, which the client
   * sets.
   */
  readonly headers: readonly string[];
  /**
   * The whole body, or a stream. A stream stays unread until there is a connection; from then on, the stream is
   * destroyed if the request ends first. Text is sent as UTF-8.
   */
  readonly body: string | Buffer | Readable | undefined;
  /** Whether the request asks for a WebSocket. */
  readonly upgrade: boolean;
  /** Whether the request has `Connection: close`. Its HTTP/1.1 connection is not reused, whatever the server does. */
  readonly closesConnection?: boolean;
}

/** By name in lower case. Repeated headers are lists. */
export type ReceivedHeaders = Readonly<Record<string, string | readonly string[] | undefined>>;

/** Pauses a response body while it has no reader. Some of what has arrived before may still be delivered. */
export interface Flow {
  pause(): void;
  resume(): void;
}

/**
 * Receives a response: any number of interim responses, then `started` once, `received` for each chunk, and `ended`.
 * `upgraded` replaces a response, and `failed` can end the sequence at any point. Nothing is called after `upgraded`,
 * `ended` and `failed`, or after the request was cancelled. None of these methods may throw.
 */
export interface ResponseSink {
  /** An interim response (RFC 9110 section 15.2) other than `100 Continue`. */
  interim(status: number, headers: ReceivedHeaders): void;
  /** Status and headers. */
  started(status: number, headers: ReceivedHeaders, flow: Flow): void;
  received(chunk: Buffer): void;
  /** The body is complete. Only HTTP/2 has `trailers`; the trailers of HTTP/1.1 are dropped. */
  ended(trailers?: ReceivedHeaders): void;
  /** The upgrade succeeded. The receiver owns the connection, which is paused. */
  upgraded(headers: ReceivedHeaders, socket: Duplex): void;
  /**
   * The connection failed, the response is not HTTP, or the request's body failed. `sent`: whether any part of the
   * request may have reached the server. Only the client knows this: error codes are the same for broken connections
   * and for connections that were never opened.
   */
  failed(error: Error, sent: boolean): void;
}

/** A request that was passed to a client. */
export interface OutgoingRequest {
  /** Whether any part of the request may have reached the server. */
  readonly sent: boolean;
  /** Closes the request's connection. The sink is not called afterwards. Does nothing once the request has ended. */
  cancel(): void;
}
