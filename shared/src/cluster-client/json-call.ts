import type { Dispatcher } from 'undici';
import type { HostWatch } from '../http/host-watch.ts';
import type { ChannelResponse } from './node-channel.ts';

/** Collects the response to one request. undici's `request` would add a stream and need an abort signal, which cost more than a short call. */
export class JsonCall implements Dispatcher.DispatchHandler {
  readonly #host: HostWatch;
  readonly #outcome = Promise.withResolvers<ChannelResponse>();
  readonly #chunks: Buffer[] = [];
  #status = 0;
  #headers: ChannelResponse['headers'] = {};
  #controller: Dispatcher.DispatchController | undefined;
  #abortedBy: Error | undefined;

  constructor(host: HostWatch) {
    this.#host = host;
  }

  get response(): Promise<ChannelResponse> {
    return this.#outcome.promise;
  }

  /** Whether the node may have received part of the request. */
  get isSent(): boolean {
    return this.#controller !== undefined;
  }

  /** Rejects `response` immediately. A request that still waits for a connection is never sent. */
  abort(reason: Error): void {
    this.#abortedBy = reason;
    this.#outcome.reject(reason);
    this.#controller?.abort(reason);
  }

  onRequestStart(controller: Dispatcher.DispatchController): void {
    if (this.#abortedBy === undefined) this.#controller = controller;
    else controller.abort(this.#abortedBy);
  }

  onResponseStart(_controller: unknown, status: number, headers: ChannelResponse['headers']): void {
    this.#status = status;
    this.#headers = headers;
    this.#host.heard();
    if (headers['connection'] === 'close') this.#host.suspect();
  }

  onResponseData(_controller: unknown, chunk: Buffer): void {
    this.#chunks.push(chunk);
  }

  onResponseEnd(): void {
    const [first] = this.#chunks;
    const bytes = first !== undefined && this.#chunks.length === 1 ? first : Buffer.concat(this.#chunks);
    this.#outcome.resolve({ status: this.#status, headers: this.#headers, body: parseJson(bytes.toString()) });
  }

  onResponseError(_controller: unknown, error: Error): void {
    this.#outcome.reject(error);
  }
}

function parseJson(text: string): unknown {
  if (text === '') return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
