import type { IncomingHttpHeaders } from 'node:http';
import {
  formatTraceparent,
  parseTraceparent,
  traceparentHeader,
  tracestateHeader,
} from '@grapevine/shared/telemetry/tracing/traceparent.ts';
import type { Tracing } from '@grapevine/shared/telemetry/tracing/tracing.ts';
import type { Step } from '../../request/request-context.ts';

/**
 * Creates a span for each request: a child of the client's span if there is one, and the parent of the spans of the
 * services behind. The services, the access log and the request id use the span's trace id. The span of an event stream
 * or a WebSocket lasts until it closes. Without tracing, a valid trace context from the client is passed on to the
 * services.
 */
export function traceRequest(tracing: Tracing | undefined): Step {
  return (request, response, next) => {
    const { context, headers, method } = request;
    const parent = validTraceparent(headers);
    if (tracing === undefined) return next();
    const span = tracing.begin(method, 'server', parent, { 'http.request.method': method });
    context.traceId = span.traceId;
    headers[traceparentHeader] = span.traceparent;
    context.onFinished.push(() => {
      const { route, tried, errorCode, requestId, endStream } = context;
      const { statusCode: status } = response;
      span.end({
        name: `${method} ${route?.name ?? ''}`.trimEnd(),
        // A stream ends when its client disconnects, which is not a failure.
        failed: status >= 500 || (!response.writableFinished && endStream === undefined),
        attributes: {
          'http.response.status_code': status,
          'grapevine.request_id': requestId,
          'grapevine.attempts': tried.length,
          ...(route === undefined ? {} : { 'http.route': route.config.path }),
          ...(errorCode === undefined ? {} : { 'error.type': errorCode }),
        },
      });
    });
    next();
  };
}

/** Removes invalid trace headers, because later steps read them. */
function validTraceparent(headers: IncomingHttpHeaders): string | undefined {
  const received = headers[traceparentHeader];
  const parent = received === undefined ? undefined : parseTraceparent(received);
  if (parent === undefined) {
    // Deletes only existing headers: `delete` makes the object slower to read.
    if (received !== undefined) delete headers[traceparentHeader];
    if (headers[tracestateHeader] !== undefined) delete headers[tracestateHeader];
    return undefined;
  }
  const traceparent = formatTraceparent(parent);
  headers[traceparentHeader] = traceparent;
  return traceparent;
}
