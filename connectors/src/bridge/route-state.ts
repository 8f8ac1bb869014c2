import { GrapevineError } from '@grapevine/client/connect.ts';
import type { Logger } from 'pino';
import type { RouteMetrics } from './route-metrics.ts';

/**
 * Whether a route works, as reports say it. It is `starting` until it has copied something, or has found that nothing
 * waits.
 */
export type Health =
  | { readonly state: 'starting' | 'copying'; readonly reason?: never }
  | { readonly state: 'failing'; readonly reason: string };

export function failing(error: unknown): Health {
  if (error instanceof GrapevineError) return { state: 'failing', reason: `${error.message} [${error.code}]` };
  return { state: 'failing', reason: error instanceof Error ? error.message : String(error) };
}

/** Whether a route works, for its report, the metrics and the log. */
export class RouteState {
  readonly #name: string;
  readonly #metrics: RouteMetrics;
  readonly #logger: Logger;
  #health: Health = { state: 'starting' };

  constructor(name: string, metrics: RouteMetrics, logger: Logger) {
    this.#name = name;
    this.#metrics = metrics;
    this.#logger = logger;
    metrics.setFailing(name, false);
  }

  get health(): Health {
    return this.#health;
  }

  succeeded(): void {
    if (this.#health.state === 'failing') {
      this.#metrics.setFailing(this.#name, false);
      this.#logger.info('the route copies messages again');
    }
    this.#health = { state: 'copying' };
  }

  /** Logs each reason once. */
  failed(error: unknown): void {
    const health = failing(error);
    if (health.reason === this.#health.reason) return;
    this.#health = health;
    this.#metrics.setFailing(this.#name, true);
    this.#logger.warn({ reason: health.reason }, 'the route cannot copy messages; they wait');
  }
}
