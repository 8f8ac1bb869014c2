import { type IncomingHttpHeaders, validateHeaderValue } from 'node:http';
import { constants, type IncomingHttpHeaders as Http2Headers, type ServerHttp2Stream } from 'node:http2';
import type { Socket } from 'node:net';
import type { Readable } from 'node:stream';
import { headersByName } from '../../http/headers-by-name.ts';
import { type EdgeRequest, type EdgeResponse, RequestContext } from '../../request/request-context.ts';
import { afterUpload } from '../after-upload.ts';

/**
 * A request by HTTP/2. Node's compatibility API would add a second stream to each request, and check and copy all
 * headers again.
 */
export class Http2Request implements EdgeRequest {
  readonly context = new RequestContext();
  readonly httpVersion = '2.0';
  readonly method: string;
  url: string;
  readonly headers: IncomingHttpHeaders = {};
  readonly socket: Socket;
  readonly #stream: ServerHttp2Stream;
  readonly #receivedLines: readonly string[];

  constructor(stream: ServerHttp2Stream, headers: Http2Headers, lines: readonly string[], socket: Socket) {
    this.#stream = stream;
    this.socket = socket;
    this.method = headers[':method'] ?? '';
    this.url = headers[':path'] ?? '';
    this.#receivedLines = lines;
    const authority = headers[':authority'];
    if (authority !== undefined) this.headers.host = authority;
    for (const name in headers) {
      if (!name.startsWith(':') && (name !== 'host' || authority === undefined)) this.headers[name] = headers[name];
    }
  }

  /**
   * The lines that the request would have in HTTP/1.1. Clients may send each cookie as a separate line, and the host
   * twice; if the two hosts differ, both lines stay (RFC 9113 sections 8.2.3 and 8.3.1).
   */
  get rawHeaders(): readonly string[] {
    const received = this.#receivedLines;
    const lines: string[] = [];
    let hasCookie = false;
    for (let index = 0; index < received.length; index += 2) {
      const name = received[index] ?? '';
      const value = received[index + 1] ?? '';
      const isSameHost = name === 'host' && value === this.headers.host && received.includes(':authority');
      if (name === ':authority') lines.push('host', value);
      else if (name === 'cookie') {
        if (!hasCookie) lines.push(name, this.headers.cookie ?? '');
        hasCookie = true;
      } else if (!name.startsWith(':') && !isSameHost) lines.push(name, value);
    }
    return lines;
  }

  /** Node ends an empty body before anything reads it. */
  get hasOpenBody(): boolean {
    const { endAfterHeaders, readableEnded } = this.#stream;
    return !endAfterHeaders && !readableEnded && this.headers['content-length'] === undefined;
  }

  get body(): Readable {
    return this.#stream;
  }

  /** Node also ends the body of a request that was reset, or whose connection was lost. */
  get complete(): boolean {
    const { readableEnded, aborted, rstCode } = this.#stream;
    return readableEnded && !aborted && rstCode === constants.NGHTTP2_NO_ERROR;
  }
}

/** Highest status that HTTP/2 allows; Node rejects higher statuses. */
const maxStatus = 599;

/**
 * The response to a request by HTTP/2. Its head is sent with the first part of the body, or alone if there is no body.
 */
export class Http2Response implements EdgeResponse {
  statusCode = 200;
  /** Bytes of the body. Headers are compressed for the connection as a whole. */
  bytesWritten = 0;
  /** Setting this property has no effect, because the connection serves other requests too. */
  shouldKeepAlive = true;
  readonly #stream: ServerHttp2Stream;
  /** Whether nothing will be added to the response. */
  hasEnded = false;
  #head: string[] | undefined = undefined;
  #trailers: Record<string, string | string[]> = {};

  constructor(stream: ServerHttp2Stream) {
    this.#stream = stream;
  }

  get headersSent(): boolean {
    return this.#head !== undefined;
  }

  get writableFinished(): boolean {
    return this.#stream.writableFinished;
  }

  get writableLength(): number {
    return this.#stream.writableLength;
  }

  get closed(): boolean {
    return this.#stream.closed || this.#stream.destroyed;
  }

  writeInformation(status: number, headers: string[]): void {
    if (!this.closed) this.#stream.additionalHeaders({ ...headersByName(headers), ':status': status });
  }

  writeHead(status: number, headers: string[] | Record<string, string>): this {
    if (status > maxStatus) throw new RangeError(`HTTP/2 does not allow the status ${status}.`);
    const list = Array.isArray(headers) ? headers : Object.entries(headers).flat();
    for (let index = 0; index < list.length; index += 2) validateHeaderValue(list[index] ?? '', list[index + 1] ?? '');
    this.statusCode = status;
    this.#head = [':status', String(status), ...list];
    return this;
  }

  flushHeaders(): void {
    if (this.closed || this.#stream.headersSent) return;
    // Trailers must be announced to Node before the body, when it is not known whether there will be any trailers.
    this.#stream.respond(this.#head, { waitForTrailers: true });
    this.#stream.once('wantTrailers', () => this.#stream.sendTrailers(this.#trailers));
  }

  write(chunk: Buffer): boolean {
    this.flushHeaders();
    if (this.closed || this.#stream.writableEnded) return true;
    this.bytesWritten += chunk.length;
    return this.#stream.write(chunk);
  }

  end(body?: string | Buffer): void {
    this.hasEnded = true;
    if (this.closed) return;
    const stream = this.#stream;
    if (!stream.headersSent) stream.respond(this.#head, { endStream: body === undefined });
    // Node itself ends responses that have no body, for example to HEAD.
    if (!stream.writableEnded) {
      if (body !== undefined) this.bytesWritten += Buffer.byteLength(body);
      if (body === undefined || stream.endAfterHeaders || stream.readableEnded) {
        stream.end(body);
      } else {
        // The response ends only after the upload. Otherwise Node's HTTP/2 client would leak the rest of each upload,
        // until its connection is unusable.
        stream.write(body);
        afterUpload(stream, () => stream.end());
      }
    }
    // Discards the rest of the request. Resetting the stream could also cancel parts of the response that wait to be
    // sent.
    stream.resume();
  }

  endWithTrailers(trailers: string[]): void {
    this.#trailers = headersByName(trailers);
    this.flushHeaders();
    this.end();
  }

  destroy(): void {
    // The client must not treat the response as complete.
    this.#stream.close(constants.NGHTTP2_INTERNAL_ERROR);
  }

  on(event: 'close' | 'drain', listener: () => void): void {
    this.#stream.on(event, listener);
  }

  once(event: 'close' | 'drain', listener: () => void): void {
    this.#stream.once(event, listener);
  }
}
