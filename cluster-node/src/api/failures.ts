import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { errorOf } from '@grapevine/shared/http/problem-handler.ts';
import type { Logger } from 'pino';
import type { ClusterNode } from '../node/cluster-node.ts';
import { DataCorruption } from '../store/corruption.ts';

/** The request that failed, for the log. */
export interface FailedRequest {
  readonly requestId: string | undefined;
  readonly method: string;
  readonly path: string;
}

/**
 * Converts what a request has thrown into the error for its caller. Reports corrupted data, and logs unexpected errors.
 */
export class Failures {
  readonly #service: Pick<ClusterNode, 'suspect'>;
  readonly #logger: Logger;

  constructor(service: Pick<ClusterNode, 'suspect'>, logger: Logger) {
    this.#service = service;
    this.#logger = logger;
  }

  errorFor(thrown: unknown, request: FailedRequest): GrapevineError {
    if (thrown instanceof DataCorruption) {
      this.#service.suspect(thrown);
      // Tells the caller to use another node.
      return new GrapevineError('QUARANTINED', thrown.message, { retryAfterSeconds: 1, cause: thrown });
    }
    const error = errorOf(thrown);
    if (error.status >= 500 && error !== thrown) this.#logger.error({ err: thrown, ...request }, 'request failed');
    return error;
  }
}
