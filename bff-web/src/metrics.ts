import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { Counter, Gauge, Histogram, type Registry } from 'prom-client';
import type { OperationKind } from './operation-checks.ts';

/** Seconds, from responses out of memory to the longest timeout of a publish. */
const buckets = [0.002, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5, 10, 30];

/** The metrics of this service. */
export class WebMetrics {
  readonly #requests: Histogram<'method' | 'status'>;
  readonly #operations: Counter<'type'>;
  readonly #errors: Counter<'code'>;
  readonly #lookUps: Counter<'outcome'>;
  readonly #registry: Registry;

  constructor(registry: Registry) {
    const registers = [registry];
    this.#registry = registry;
    this.#lookUps = new Counter({
      name: 'grapevine_kept_answers_total',
      help: 'Cacheable queries, by result: hit or miss.',
      labelNames: ['outcome'],
      registers,
    });
    this.#requests = new Histogram({
      name: 'grapevine_http_request_duration_seconds',
      help: 'Time from the request line to the end of the response; for subscriptions, their whole duration.',
      buckets,
      labelNames: ['method', 'status'],
      registers,
    });
    this.#operations = new Counter({
      name: 'grapevine_graphql_operations_total',
      help: 'GraphQL operations by type, including rejected ones.',
      labelNames: ['type'],
      registers,
    });
    this.#errors = new Counter({
      name: 'grapevine_graphql_errors_total',
      help: 'Errors in GraphQL results by code. Most of these responses have the HTTP status 200.',
      labelNames: ['code'],
      registers,
    });
  }

  countOperation(type: OperationKind): void {
    this.#operations.inc({ type });
  }

  countError(code: ErrorCode): void {
    this.#errors.inc({ code });
  }

  readonly countLookUp = (outcome: 'hit' | 'miss'): void => {
    this.#lookUps.inc({ outcome });
  };

  showKeptAnswers(bytes: () => number): void {
    new Gauge({
      name: 'grapevine_kept_answers_bytes',
      help: 'Approximate memory of cached responses.',
      registers: [this.#registry],
      collect() {
        this.set(bytes());
      },
    });
  }

  /** Records the duration of a finished request. */
  observeRequest(method: string, status: string, ms: number): void {
    this.#requests.observe({ method, status }, ms / 1_000);
  }
}
