import type { IncomingMessage, ServerResponse } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import { within } from './current-span.ts';
import { traceparentHeader } from './traceparent.ts';
import type { Tracing } from './tracing.ts';

/**
 * Returns a request handler that creates a span for each request with a `traceparent`, as a child of the caller's span.
 * Traces begin at the gateway; requests without a trace are internal requests between processes of the cluster.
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
      // The pattern that Express matched; with the path, every message would get a different span name.
      const route = (request as { readonly route?: { readonly path?: unknown } }).route?.path;
      span.end({
        ...(typeof route === 'string' ? { name: `${method} ${route}` } : {}),
        // A client that leaves a stream early is not a failure.
        failed: status >= 500 || !response.headersSent || isAborted(response),
        attributes: { 'http.response.status_code': status },
      });
    });
    within(tracing, span, next);
  };
}

/** Whether this process has destroyed the response with an error. With HTTP/2, only its stream keeps the error. */
function isAborted(response: ServerResponse): boolean {
  const { stream } = response as ServerResponse & { readonly stream?: ServerHttp2Stream };
  if (stream === undefined) return response.errored !== null;
  const error: NodeJS.ErrnoException | null = stream.errored;
  // A stream also gets an error when the client resets the stream, or its connection.
  return error !== null && !/^(ERR_HTTP2_|ECONNRESET$|EPIPE$)/.test(error.code ?? '');
}
