import type { HostWatch } from '../http/host-watch.ts';
import type { HttpRequestOptions, OutgoingRequest, ReceivedHeaders, ResponseSink } from '../http-client/exchange.ts';
import type { HttpClient } from '../http-client/http-client.ts';
import { failureOf, NodeFailure } from './node-failure.ts';

/**
 * Largest response in bytes: a page of 100 bodies of 256 KiB in which JSON escapes every byte. Limits the memory that a
 * faulty node can fill.
 */
const maxResponseBytes = 192 * 1024 * 1024;

/**
 * The most progress reports (status 102) that restart the timeout of a call. A node reports once a second at most, for
 * two minutes. More reports would come from a faulty node, and do not extend the timeout.
 */
const maxReports = 128;

export interface ChannelRequest {
  readonly method: 'GET' | 'POST';
  readonly path: string;
  readonly body?: string | undefined;
  readonly headers: Readonly<Record<string, string>>;
  /**
   * Milliseconds until the complete response must have arrived. The timeout starts again if the node reports progress.
   */
  readonly timeoutMs: number;
  /** See `Call`. */
  readonly workGroup?: string | undefined;
  /**
   * The principal in whose turn the request is sent: the subject of its caller, or of the first caller in a batch.
   * Absent for a health check.
   */
  readonly principal?: string | undefined;
  /** Whether the request is a batch of several principals. */
  readonly isMixed?: boolean | undefined;
  /**
   * Absent for an ordinary call. A `long poll` waits for something that may not happen. A `check` asks whether the node
   * responds at all, so it waits for no other request.
   */
  readonly kind?: 'long poll' | 'check' | undefined;
  readonly signal?: AbortSignal | undefined;
}

export interface ChannelResponse {
  readonly status: number;
  readonly headers: ReceivedHeaders;
  /** Parsed JSON, not validated yet; `undefined` if the response had no JSON. */
  readonly body: unknown;
  /** Milliseconds from the node's report that the request only waits until this response. Absent without a report. */
  readonly waitedMs?: number | undefined;
}

/** Sends one request to a node and collects its response. */
export class JsonCall implements ResponseSink {
  readonly #node: { readonly url: string; readonly host: Pick<HostWatch, 'heard' | 'suspect'> };
  readonly #outcome = Promise.withResolvers<ChannelResponse>();
  readonly #chunks: Buffer[] = [];
  readonly #outgoing: OutgoingRequest;
  readonly #onProgress: (() => void) | undefined;
  #reports = 0;
  #bytes = 0;
  #status = 0;
  #headers: ReceivedHeaders = {};

  constructor(
    node: { readonly url: string; readonly host: Pick<HostWatch, 'heard' | 'suspect'> },
    client: Pick<HttpClient, 'send'>,
    request: HttpRequestOptions,
    onProgress?: () => void,
  ) {
    this.#onProgress = onProgress;
    this.#node = node;
    this.#outgoing = client.send(request, this);
  }

  /** Rejects with `NodeFailure`, or with the reason given to `abort`. */
  get response(): Promise<ChannelResponse> {
    return this.#outcome.promise;
  }

  /** Whether the node may have received part of the request. */
  get isSent(): boolean {
    return this.#outgoing.sent;
  }

  /** Rejects `response` immediately. A request that still waits for a connection is never sent. */
  abort(reason: unknown): void {
    this.#outcome.reject(reason);
    this.#outgoing.cancel();
  }

  /** A node sends 102 when a request begins to wait, and again during long erasures and reads of the archive. */
  interim(status: number): void {
    if (status === 102 && this.#reports++ < maxReports) this.#onProgress?.();
  }

  /** Calls ask for no upgrade. */
  upgraded(): void {}

  started(status: number, headers: ReceivedHeaders): void {
    this.#status = status;
    this.#headers = headers;
    this.#node.host.heard();
    if (headers['connection'] === 'close') this.#node.host.suspect();
  }

  received(chunk: Buffer): void {
    this.#bytes += chunk.length;
    if (this.#bytes <= maxResponseBytes) this.#chunks.push(chunk);
    else this.abort(new NodeFailure('broken', `${this.#node.url} sent more than ${maxResponseBytes} bytes`));
  }

  ended(): void {
    const [first] = this.#chunks;
    const bytes = first !== undefined && this.#chunks.length === 1 ? first : Buffer.concat(this.#chunks);
    this.#outcome.resolve({ status: this.#status, headers: this.#headers, body: jsonOrUndefined(bytes.toString()) });
  }

  failed(error: Error, sent: boolean): void {
    this.#outcome.reject(failureOf(this.#node.url, error, sent));
  }
}

/** Returns undefined unless `text` is JSON. */
export function jsonOrUndefined(text: string): unknown {
  if (text === '') return undefined;
  try {
    return JSON.parse(text);
  } catch {
    return undefined;
  }
}
