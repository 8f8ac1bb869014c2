import { text } from 'node:stream/consumers';
import { LRUCache } from 'lru-cache';
import { HttpClient, type HttpClientOptions } from './http-client.ts';
import { StreamedCall } from './streamed-call.ts';

/** The part of `fetch` that the processes of a cluster need to call each other. */
export type PeerFetch = (
  url: URL | string,
  init: {
    readonly method?: 'GET' | 'POST';
    readonly headers?: Record<string, string>;
    readonly body?: string;
    readonly redirect?: 'error';
    readonly signal?: AbortSignal;
  },
) => Promise<{ readonly status: number; readonly body: AsyncIterable<Uint8Array> | null; text(): Promise<string> }>;

/** A process calls only a few others at a time. Members come and go, so the clients of the rest are closed. */
const maxServers = 256;
/** Ends a transfer that has stalled, if its caller has set no shorter limit. */
const silenceMs = 300_000;

/** Calls any number of servers, each with an `HttpClient` of its own. */
export class PeerClients {
  readonly #clients: LRUCache<string, HttpClient>;

  constructor(options: HttpClientOptions) {
    this.#clients = new LRUCache({
      max: maxServers,
      memoMethod: (origin) => new HttpClient(origin, { silenceMs, ...options }),
      dispose: (client) => void client.close(),
    });
  }

  readonly fetch: PeerFetch = async (url, { method = 'GET', headers = {}, body, signal }) => {
    const { origin, pathname, search } = new URL(url);
    const request = { method, path: pathname + search, headers: Object.entries(headers).flat(), body, upgrade: false };
    const response = await new StreamedCall(this.#clients.memo(origin), request, signal).response;
    return { ...response, text: () => text(response.body) };
  };

  /** Closes all connections, including those in use. */
  destroy(): void {
    for (const client of this.#clients.values()) client.destroy();
  }
}
