import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';

/** An upstream's response, or the WebSocket that it opened (status 101). */
export interface UpstreamResponse {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  /** The whole body, a stream of it, or the connection of a WebSocket. */
  readonly body: Buffer | ResponseStream | Duplex;
  /** Headers after a whole body. A stream passes them to its reader. */
  readonly trailers?: IncomingHttpHeaders | undefined;
}

/** A response body that is still arriving. It waits for a reader, which then gets it from the first byte. */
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
