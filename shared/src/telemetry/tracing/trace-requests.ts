import type { IncomingMessage, ServerResponse } from 'node:http';
import { within } from './current-span.ts';
import { traceparentHeader } from './traceparent.ts';
import type { Tracing } from './tracing.ts';

/**
 * Returns a request handler that creates a span for each request with a `traceparent`, as a child of the caller's span.
 * Traces begin at the gateway; requests without a trace are internal ones between processes of the cluster.
 */
export function traceRequests(
  tracing: Tracing | undefined,
): (request: IncomingMessage, response: ServerResponse, next: () => void) => void {
  if (tracing === undefined) return (_request, _response, next) => next();
  return (request, response, next) => {
    const { method = '', headers } = request;
    const above = headers[traceparentHeader];
    if (typeof above !== 'string') {
      next();
      return;
    }
    const span = tracing.begin(method, 'server', above, { 'http.request.method': method });
    response.once('close', () => {
      const { statusCode: status } = response;
      // The pattern that Express matched; with the path, every message would get a span name of its own.
      const route = (request as { readonly route?: { readonly path?: unknown } }).route?.path;
      span.end({
        ...(typeof route === 'string' ? { name: `${method} ${route}` } : {}),
        // A client that leaves a stream early is not a failure. If this process aborts a response, `errored` is set.
        failed: status >= 500 || !response.headersSent || response.errored !== null,
        attributes: { 'http.response.status_code': status },
      });
    });
    within(tracing, span, next);
  };
}
