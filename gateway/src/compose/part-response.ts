import { EventEmitter } from 'node:events';
import type { IncomingHttpHeaders } from 'node:http';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { combinedHeaders } from '../http/combined-headers.ts';
import { headersByName } from '../http/headers-by-name.ts';
import type { EdgeResponse } from '../request/request-context.ts';

/** A part's response. The body is empty unless it is declared as JSON. */
export interface ReceivedPart {
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
}

const jsonType = /^application\/(?:[\w.-]+\+)?json\s*(?:;|$)/i;

/** Takes the role of the client's connection in the request for a part, and collects what the steps write. */
export class PartResponse extends EventEmitter implements EdgeResponse {
  statusCode = 200;
  headersSent = false;
  writableFinished = false;
  closed = false;
  bytesWritten = 0;
  readonly writableLength = 0;
  shouldKeepAlive = true;
  readonly #maxBytes: number;
  readonly #outcome = Promise.withResolvers<ReceivedPart>();
  /** Rejects with `UPSTREAM_FAILED` if the body is too large or breaks off, or with the error of `fail`. */
  readonly received = this.#outcome.promise;
  readonly #chunks: Buffer[] = [];
  #headers: IncomingHttpHeaders = {};

  constructor(maxBytes: number) {
    super();
    this.#maxBytes = maxBytes;
  }

  writeInformation(): void {}

  flushHeaders(): void {}

  writeHead(status: number, headers: string[] | Record<string, string>): this {
    if (this.closed) return this;
    this.statusCode = status;
    this.headersSent = true;
    this.#headers = Array.isArray(headers) ? combinedHeaders(headersByName(headers)) : headers;
    // Any other body is of no use, and an event stream would never end.
    if (!jsonType.test(this.#headers['content-type'] ?? '')) this.end();
    return this;
  }

  write(chunk: Buffer): boolean {
    if (this.closed) return false;
    this.bytesWritten += chunk.length;
    if (this.bytesWritten <= this.#maxBytes) this.#chunks.push(chunk);
    else this.fail(new GrapevineError('UPSTREAM_FAILED', `The response is larger than ${this.#maxBytes} bytes.`));
    return !this.closed;
  }

  end(body?: string | Buffer): void {
    if (body !== undefined) this.write(typeof body === 'string' ? Buffer.from(body) : body);
    if (this.closed) return;
    this.closed = true;
    this.writableFinished = true;
    this.#outcome.resolve({ status: this.statusCode, headers: this.#headers, body: Buffer.concat(this.#chunks) });
  }

  endWithTrailers(): void {
    this.end();
  }

  destroy(): void {
    this.fail(new GrapevineError('UPSTREAM_FAILED', 'The response broke off.'));
  }

  /** Stops waiting. Has no effect after the end of the response. */
  fail(error: unknown): void {
    this.closed = true;
    this.#outcome.reject(error);
  }
}
