import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Counter, type Registry } from '@prometheus-io/client';
import type { OperationTypeNode } from 'graphql';

/** The metrics of this service. */
export class WebMetrics {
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

  countOperation(type: OperationTypeNode): void {
    this.#operations.inc({ type });
  }

  countError(code: ErrorCode): void {
    this.#errors.inc({ code });
  }

  countLookUp(outcome: 'hit' | 'miss'): void {
    this.#lookUps.inc({ outcome });
  }

  showSockets(count: () => Readonly<Record<'sockets' | 'subscriptions' | 'links', number>>): void {
    this.#show('grapevine_web_links', 'Open connections from gateways that carry WebSockets.', () => count().links);
    this.#show('grapevine_web_sockets', 'Open WebSockets.', () => count().sockets);
    this.#show(
      'grapevine_web_socket_subscriptions',
      'Open subscriptions of all WebSockets.',
      () => count().subscriptions,
    );
  }

  showCacheSize(bytes: () => number): void {
    this.#show('grapevine_kept_answers_bytes', 'Approximate memory of cached responses.', bytes);
  }

  #show(name: string, help: string, value: () => number): void {
    scrapedMetrics(this.#registry).gauge(name, help, value);
  }
}
