import type { HttpRequestOptions, OutgoingRequest, ResponseSink } from '@grapevine/shared/http-client/exchange.ts';

/**
 * How requests are sent: by HTTP/1.1 with `HttpClient` (`dispatch`) or with http-proxy-middleware, or by HTTP/2. Only
 * the two engines for HTTP/1.1 support upgrades.
 */
export type Engine = 'dispatch' | 'proxy' | 'http2';

/**
 * Sends requests to one process of a service. All engines implement this port, and the tests of forwarding, failures
 * and caching run with both engines that use HTTP/1.1.
 */
export interface Upstream {
  /**
   * Destroying a streamed body does not affect the client's connection. If the body fails, the caller cancels the
   * request.
   */
  send(request: HttpRequestOptions, sink: ResponseSink): OutgoingRequest;
  /** Closes all connections, including connections in use. */
  destroy(): void;
}
