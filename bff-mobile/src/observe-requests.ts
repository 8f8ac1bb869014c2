import type { Clock } from '@grapevine/shared/clock.ts';
import type { HttpRequest, WatchedResponse } from '@grapevine/shared/http/http-exchange.ts';
import { RequestLog } from '@grapevine/shared/http/request-log.ts';
import type { RequestHandler } from 'express';
import type { Logger } from 'pino';
import { Histogram, type Registry } from 'prom-client';

/** From responses out of memory to the longest timeout of a publish. */
const secondsBuckets = [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** What is known about a request when it has ended. */
export interface ObservedRequest {
  /** The pattern of its path, such as `/messages/:id`; actual paths would each create a new time series. */
  readonly route: string;
  readonly principal: string | undefined;
}

/** Logs every finished request and records its duration. */
export class RequestObserver {
  readonly #requests: RequestLog;
  readonly #seconds: Histogram<'method' | 'route' | 'status'>;

  constructor(log: Logger, clock: Clock, registry: Registry) {
    this.#requests = new RequestLog(log, clock);
    this.#seconds = new Histogram({
      name: 'grapevine_http_request_duration_seconds',
      help: 'Time from the request line to the end of the response, by route.',
      buckets: secondsBuckets,
      labelNames: ['method', 'route', 'status'],
      registers: [registry],
    });
  }

  /** Must be called first, like `RequestLog.watch`. Calls `describe` when the request has ended. */
  watch(request: HttpRequest, response: WatchedResponse, describe: () => ObservedRequest): void {
    this.#requests.watch(request, response, (status, ms) => {
      const { route, principal } = describe();
      this.#seconds.observe({ method: request.method ?? '', route, status }, ms / 1_000);
      return principal;
    });
  }
}

/** Observes the requests that Express handles. */
export function observeRequests(observer: RequestObserver): RequestHandler {
  return (request, response, next) => {
    observer.watch(request, response, () => ({
      route: typeof request.route?.path === 'string' ? request.route.path : 'none',
      principal: response.locals['principal'] as string | undefined,
    }));
    next();
  };
}
