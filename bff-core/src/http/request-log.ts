import type { IncomingMessage, ServerResponse } from 'node:http';
import { requestIdOf } from '@grapevine/shared/http/problem-handler.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { loggedMs, loggedPath } from '@grapevine/shared/process/logging.ts';
import type { Logger } from 'pino';

/** Logs one line for every finished request. */
export class RequestLog {
  readonly #logger: Logger;
  readonly #clock: Clock;

  constructor(logger: Logger, clock: Clock) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /**
   * Must be called before other handlers change the request's `url` or `method`. When the request ends, `over` is
   * called with the response's status, or `aborted` if the client disconnected before the end, and the duration in
   * milliseconds. `over` returns the principal, if it is known.
   */
  watch(
    request: IncomingMessage,
    response: ServerResponse,
    over: (status: string, ms: number) => string | undefined,
  ): void {
    const startedMs = this.#clock.monotonicMs();
    const { url = '', method } = request;
    response.once('close', () => {
      const ms = this.#clock.monotonicMs() - startedMs;
      const isComplete = response.writableFinished;
      const principal = over(isComplete ? String(response.statusCode) : 'aborted', ms);
      const status = isComplete ? response.statusCode : 'aborted';
      const requestId = requestIdOf(request);
      this.#logger.info({ requestId, method, path: loggedPath(url), status, ms: loggedMs(ms), principal }, 'request');
    });
  }
}
