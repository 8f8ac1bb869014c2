import type { IncomingHttpHeaders } from 'node:http';
import type { EdgeResponse, RequestContext } from '../../request/request-context.ts';
import type { ResponseReader, ResponseStream } from '../engines/upstream-response.ts';
import { returnedTrailers } from './returned-trailers.ts';

/** The two ways to end an event that HTML allows and servers use. */
const eventEnds = ['\n\n', '\r\n\r\n'];
const longestEventEnd = 4;
/** A comment, which clients ignore. When the stream ends, they reconnect to another gateway. */
const goingAwayMessage = ': the server goes away\n\n';

/** Forwards a response body to the client, as fast as the client reads. */
export class ClientStream implements ResponseReader {
  readonly #body: ResponseStream;
  readonly #response: EdgeResponse;
  readonly #context: RequestContext;
  #lastChunk: Buffer | undefined = undefined;
  /** Node emits an error for a write after the end, until a slow client has read everything. */
  #hasEnded = false;

  constructor(body: ResponseStream, response: EdgeResponse, context: RequestContext) {
    this.#body = body;
    this.#response = response;
    this.#context = context;
    response.on('drain', () => body.resume());
    body.pipeTo(this);
    // The head of a stream must not wait for the first chunk.
    if (this.#lastChunk === undefined) response.flushHeaders();
  }

  write(chunk: Buffer): boolean {
    this.#lastChunk = chunk;
    return this.#response.write(chunk);
  }

  end(trailers?: IncomingHttpHeaders): void {
    this.#hasEnded = true;
    if (trailers === undefined) this.#response.end();
    else this.#response.endWithTrailers(returnedTrailers(trailers, this.#context));
  }

  abort(): void {
    this.#response.destroy();
  }

  /**
   * Ends an event stream early. Clients discard an incomplete event; a comment inside such an event would complete that
   * event.
   */
  endEvents(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#body.cancel();
    const tail = this.#lastChunk?.subarray(-longestEventEnd).toString('latin1');
    const isBetweenEvents = tail === undefined || eventEnds.some((end) => tail.endsWith(end));
    this.#response.end(isBetweenEvents ? goingAwayMessage : undefined);
  }
}
