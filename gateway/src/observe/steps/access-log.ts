import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { loggedMs, loggedPath } from '@grapevine/shared/process/logging.ts';
import type { Logger } from 'pino';
import type { RequestContext, Step } from '../../request/request-context.ts';
import { httpStatusOf } from '../../upstreams/engines/grpc-status.ts';
import type { GatewayMetrics } from '../gateway-metrics.ts';

/** The status by which a request is counted. Alerts treat a 5xx as a failure of the servers. */
function outcomeOf({ grpcStatus, isBackpressure }: RequestContext, status: number): number {
  if (grpcStatus !== undefined) return httpStatusOf(grpcStatus);
  return isBackpressure ? 429 : status;
}

/** Logs and measures each request when it has finished. */
export function accessLog(logger: Logger, metrics: GatewayMetrics, clock: Clock): Step {
  return (request, response, next) => {
    const startedMs = clock.monotonicMs();
    const { context } = request;
    const bytesBefore = response.bytesWritten;
    metrics.inFlight++;
    context.onFinished.push(() => {
      const ms = clock.monotonicMs() - startedMs;
      const { route, errorCode } = context;
      // As in nginx, 499 means that the client disconnected before there was a response.
      const status = response.headersSent ? response.statusCode : 499;
      metrics.inFlight--;
      const { grpcStatus } = context;
      metrics.observe(context, outcomeOf(context, status), latencyMs(context, startedMs) ?? ms);
      logger.info(
        {
          requestId: context.requestId,
          traceparent: request.headers['traceparent'],
          address: context.address,
          method: request.method,
          path: loggedPath(request.url),
          status,
          complete: response.writableFinished,
          grpcStatus,
          code: errorCode,
          ms: loggedMs(ms),
          cell: context.cell?.name,
          principal: context.identity?.subject,
          route: route?.name,
          guards: context.guardNames,
          upstream: context.tried.at(-1)?.url,
          attempts: context.tried.length,
          cache: context.cache,
          upstreamMs: upstreamMs(context, startedMs + ms),
          bytes: response.bytesWritten - bytesBefore,
        },
        'request',
      );
    });
    next();
  };
}

/** Returns the time for all attempts together, until the response started or the client disconnected. */
function upstreamMs({ sentMs, responseStartedMs }: RequestContext, overMs: number): number | undefined {
  return sentMs === undefined ? undefined : loggedMs((responseStartedMs ?? overMs) - sentMs);
}

/**
 * Returns the time until a stream or WebSocket started, because such connections last as long as the client listens.
 */
function latencyMs({ endStream, responseStartedMs }: RequestContext, startedMs: number): number | undefined {
  return endStream === undefined || responseStartedMs === undefined ? undefined : responseStartedMs - startedMs;
}
