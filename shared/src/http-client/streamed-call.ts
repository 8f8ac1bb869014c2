import { Readable } from 'node:stream';
import type { Flow, HttpRequestOptions, OutgoingRequest, ReceivedHeaders, ResponseSink } from './exchange.ts';
import type { HttpClient } from './http-client.ts';

export interface StreamedResponse {
  readonly status: number;
  readonly headers: ReceivedHeaders;
  /** A slow reader slows down the server. Destroying it closes the connection. */
  readonly body: Readable;
  /** Reads the whole body as UTF-8. Throws `RangeError` if it has more than `maxBytes`. Default: 1 MiB. */
  text(maxBytes?: number): Promise<string>;
}

const defaultMaxTextBytes = 1024 * 1024;

/** Sends one request, and is the body of its response. Destroying it cancels the request at any time. */
export class StreamedCall extends Readable implements ResponseSink {
  readonly #response = Promise.withResolvers<StreamedResponse>();
  readonly #outgoing: OutgoingRequest;
  #flow: Flow | undefined;

  constructor(client: Pick<HttpClient, 'send'>, request: HttpRequestOptions, signal?: AbortSignal) {
    super();
    const abort = (): void => void this.destroy(signal?.reason);
    // This listener also keeps a body that fails without a reader from ending the process.
    this.on('error', this.#response.reject);
    this.once('close', () => {
      signal?.removeEventListener('abort', abort);
      this.#outgoing.cancel();
    });
    signal?.throwIfAborted();
    signal?.addEventListener('abort', abort);
    this.#outgoing = client.send(request, this);
  }

  /**
   * Resolves with the head of the response. Rejects with the error of the connection, or with the reason of the signal.
   */
  get response(): Promise<StreamedResponse> {
    return this.#response.promise;
  }

  /** Whether the server may have received part of the request. */
  get isSent(): boolean {
    return this.#outgoing.sent;
  }

  interim(): void {}
  upgraded(): void {}

  started(status: number, headers: ReceivedHeaders, flow: Flow): void {
    this.#flow = flow;
    this.#response.resolve({ status, headers, body: this, text: (maxBytes) => this.#text(maxBytes) });
  }

  received(chunk: Buffer): void {
    if (!this.push(chunk)) this.#flow?.pause();
  }

  ended(): void {
    this.push(null);
  }

  failed(error: Error): void {
    this.destroy(error);
  }

  override _read(): void {
    this.#flow?.resume();
  }

  async #text(maxBytes = defaultMaxTextBytes): Promise<string> {
    const chunks: Buffer[] = [];
    let bytes = 0;
    for await (const chunk of this) {
      bytes += chunk.length;
      if (bytes > maxBytes) throw new RangeError(`the response has more than ${maxBytes} bytes`);
      chunks.push(chunk);
    }
    return Buffer.concat(chunks).toString();
  }
}
