import { LRUCache } from 'lru-cache';
import { HttpClient, type HttpClientOptions } from './http-client.ts';
import { StreamedCall, type StreamedResponse } from './streamed-call.ts';

export interface PeerRequest {
  /** Default: GET. */
  readonly method?: 'GET' | 'POST';
  readonly headers?: Readonly<Record<string, string>>;
  readonly body?: string;
  /** Ends the request at any time, also while its response is read. */
  readonly signal?: AbortSignal;
}

/**
 * Sends a request to another process of the cluster. Rejects if the response is a redirect, because requests carry
 * identities.
 */
export type PeerFetch = (url: URL | string, request: PeerRequest) => Promise<StreamedResponse>;

/**
 * The most peers with a cached client: as many as a cluster can have origins. A client that is dropped still finishes
 * its requests.
 */
const maxPeers = 1_024;
/** Frees the connection to a hung peer if the request has no signal that ends it earlier. */
const silenceMs = 300_000;

/** An `HttpClient` for each process that is called. */
export class PeerClients {
  readonly #clients: LRUCache<string, HttpClient>;

  constructor(options: Pick<HttpClientOptions, 'connect' | 'idleMs'>) {
    this.#clients = new LRUCache({
      max: maxPeers,
      memoMethod: (origin) => new HttpClient(origin, { ...options, headMs: silenceMs, silenceMs }),
      dispose: (client) => void client.close(),
    });
  }

  readonly fetch: PeerFetch = async (url, { method = 'GET', headers = {}, body, signal }) => {
    const { origin, pathname, search } = new URL(url);
    const request = { method, path: pathname + search, headers: Object.entries(headers).flat(), body, upgrade: false };
    const response = await new StreamedCall(this.#clients.memo(origin), request, signal).response;
    if (response.status < 300 || response.status >= 400) return response;
    response.body.destroy();
    throw new Error('the response is a redirect, which is not followed');
  };

  /** Closes all connections now. Open requests fail. */
  destroy(): void {
    for (const client of this.#clients.values()) client.destroy();
  }
}
