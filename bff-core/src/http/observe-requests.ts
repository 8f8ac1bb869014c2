import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { Histogram, type Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import type { Middleware } from './bff-server.ts';
import { RequestLog } from './request-log.ts';

/** Bucket bounds in seconds, from a response that is served from memory to the longest timeout of a publish. */
const buckets = [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

export interface RequestObservers {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly registry: Registry;
}

/**
 * Logs every request when it has ended, and records its duration. The status is `aborted` if the client disconnected
 * first. With `byRoute`, the histogram also has the pattern of the path as a label, such as `/messages/:id`.
 */
export function observeRequests(
  { logger, clock, registry }: RequestObservers,
  { help, byRoute }: { readonly help: string; readonly byRoute: boolean },
): Middleware {
  const seconds = new Histogram({
    name: 'grapevine_http_request_duration_seconds',
    help,
    buckets,
    labelNames: byRoute ? ['method', 'route', 'status'] : ['method', 'status'],
    registers: [registry],
  });
  const requests = new RequestLog(logger, clock);
  return (request, response, next) => {
    const { method = '' } = request;
    requests.watch(request, response, (status, ms) => {
      const route = request.route?.path ?? 'none';
      seconds.observe(byRoute ? { method, route, status } : { method, status }, ms / 1_000);
      return request.identity?.subject;
    });
    next();
  };
}
