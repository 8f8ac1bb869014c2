import type { IncomingHttpHeaders } from 'node:http';
import type { ResponseReader, ResponseStream } from '../upstreams/engines/upstream-response.ts';

/**
 * Copies a response body on its way to a client, up to a maximum size. If the client disconnects, the transfer can
 * continue for the requests that wait for the copy.
 */
export class CopiedStream implements ResponseStream, ResponseReader {
  readonly #source: ResponseStream;
  readonly #maxBytes: number;
  readonly #onCopy: (body: Buffer | undefined) => void;
  #reader: ResponseReader | undefined = undefined;
  #isFlowing = false;
  #chunks: Buffer[] = [];
  #bytes = 0;
  #settled = false;

  /** Calls `onCopy` once: with the whole body, or with undefined when it broke off or is longer than `maxBytes`. */
  constructor(source: ResponseStream, maxBytes: number, onCopy: (body: Buffer | undefined) => void) {
    this.#source = source;
    this.#maxBytes = maxBytes;
    this.#onCopy = onCopy;
  }

  pipeTo(reader: ResponseReader): void {
    this.#reader = reader;
    this.#isFlowing = true;
    this.#source.pipeTo(this);
  }

  resume(): void {
    this.#source.resume();
  }

  cancel(): void {
    this.#settleWith(undefined);
    this.#source.cancel();
  }

  /** The client has disconnected; the rest of the body is only copied. */
  continueWithoutClient(): void {
    this.#reader = undefined;
    if (this.#isFlowing) this.#source.resume();
    else this.#source.pipeTo(this);
    this.#isFlowing = true;
  }

  write(chunk: Buffer): boolean {
    if (!this.#settled) {
      this.#bytes += chunk.length;
      if (this.#bytes > this.#maxBytes) this.#settleWith(undefined);
      else this.#chunks.push(chunk);
    }
    if (this.#reader !== undefined) return this.#reader.write(chunk);
    // Neither a client nor the copy needs the rest of the body.
    if (this.#settled) this.#source.cancel();
    return !this.#settled;
  }

  end(trailers?: IncomingHttpHeaders): void {
    this.#settleWith(this.#settled ? undefined : Buffer.concat(this.#chunks));
    this.#reader?.end(trailers);
  }

  abort(): void {
    this.#settleWith(undefined);
    this.#reader?.abort();
  }

  #settleWith(body: Buffer | undefined): void {
    if (this.#settled) return;
    this.#settled = true;
    this.#chunks = [];
    this.#onCopy(body);
  }
}
