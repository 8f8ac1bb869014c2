import type { CacheVerdict } from '../request/cache-verdict.ts';
import type { Exchange } from '../upstreams/engines/exchange.ts';
import type { UpstreamResponse } from '../upstreams/engines/upstream-response.ts';
import type { Forwarding } from '../upstreams/forwarding/forwarder.ts';
import type { CacheDirectives } from './cache-control.ts';
import type { CacheQuery } from './response-store.ts';
import type { StoredResponse } from './stored-response.ts';

/** A GET whose response may be stored. */
export interface CacheableRead extends CacheQuery {
  readonly directives: CacheDirectives;
  /** Whether the request has credentials that were not checked and that the upstream does not get. */
  readonly hasUncheckedCredentials: boolean;
  /** Sends the request to the upstream with these conditions; `undefined` keeps the client's own conditions. */
  fetch(conditions: readonly string[] | undefined): Forwarding;
  readonly client: WaitingClient;
}

/** The client that waits for a response. */
export interface WaitingClient {
  /** Called when a request was sent to the upstream for this client. */
  onSent(exchange: Exchange): void;
  /**
   * Calls `listener` when the client has disconnected or has its response; immediately if that has already happened.
   */
  onFinished(listener: () => void): void;
}

/** The response for a client. */
export interface ReadResult {
  readonly verdict: CacheVerdict;
  /** The value for `Cache-Status`. */
  readonly status: string;
  readonly response: StoredResponse | UpstreamResponse;
}
