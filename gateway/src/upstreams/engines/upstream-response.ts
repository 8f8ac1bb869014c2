import type { IncomingHttpHeaders } from 'node:http';
import { Duplex } from 'node:stream';
import { LinkedSocket } from './links/linked-socket.ts';

/** An upstream's response, or the WebSocket that it opened (status 101). */
export interface UpstreamResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The whole body, a stream of it, or a WebSocket: its own connection, or a socket on a link. */
  readonly body: Buffer | ResponseStream | Duplex | LinkedSocket;
  /** The trailers of a complete body. A stream passes its trailers to its reader instead. */
  readonly trailers?: IncomingHttpHeaders | undefined;
}

export function isWebSocket(body: UpstreamResponse['body']): body is Duplex | LinkedSocket {
  return body instanceof Duplex || body instanceof LinkedSocket;
}

/**
 * A response body that is still arriving. The stream waits for a reader, which then gets the body from the first byte.
 */
export interface ResponseStream {
  pipeTo(reader: ResponseReader): void;
  /** Continues after `write` returned false. */
  resume(): void;
  /** Discards the rest. */
  cancel(): void;
}

/** Receives a body. Finally, either `end` or `abort` is called, unless the reader cancels. */
export interface ResponseReader {
  /** Returns false to pause the stream. Chunks that have already been sent may still arrive. */
  write(chunk: Buffer): boolean;
  end(trailers?: IncomingHttpHeaders): void;
  /** The body broke off: the client must not treat it as complete. */
  abort(): void;
}
