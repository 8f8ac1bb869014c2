import { Counter, Gauge, Histogram, type Registry } from '@prometheus-io/client';
import type { WebhookOutcome } from './receiver.ts';

/** From a fast receiver in the same network to the longest timeout, in seconds. */
const buckets = [0.01, 0.05, 0.1, 0.5, 1, 5, 10, 30, 60];

/** What `/metrics` says about endpoints. */
export class DeliveryMetrics {
  readonly #attempts: Counter<'endpoint' | 'outcome'>;
  readonly #unsent: Counter<'endpoint' | 'outcome'>;
  readonly #seconds: Histogram<'endpoint'>;
  readonly #failing: Gauge<'endpoint'>;

  constructor(registry: Registry) {
    this.#attempts = new Counter({
      name: 'grapevine_webhook_attempts_total',
      help: 'Attempts to deliver a webhook, by outcome: delivered, failed, or gone (410).',
      labelNames: ['endpoint', 'outcome'],
      registers: [registry],
    });
    this.#unsent = new Counter({
      name: 'grapevine_webhook_unsent_total',
      help: 'Messages that were not sent, by outcome: filtered by a JSONata expression, or rejected because one failed.',
      labelNames: ['endpoint', 'outcome'],
      registers: [registry],
    });
    this.#seconds = new Histogram({
      name: 'grapevine_webhook_response_seconds',
      help: 'Time until the receiver of a webhook responded, or the attempt failed.',
      labelNames: ['endpoint'],
      buckets,
      registers: [registry],
    });
    this.#failing = new Gauge({
      name: 'grapevine_webhook_endpoint_failing',
      help: '1 if the last attempt for this endpoint failed, or its messages cannot be read; 0 otherwise.',
      labelNames: ['endpoint'],
      registers: [registry],
    });
  }

  record(endpoint: string, outcome: WebhookOutcome['kind'], durationMs: number): void {
    this.#attempts.inc({ endpoint, outcome });
    this.#seconds.observe({ endpoint }, durationMs / 1_000);
    this.setFailing(endpoint, outcome !== 'delivered');
  }

  countUnsent(endpoint: string, outcome: 'filtered' | 'rejected'): void {
    this.#unsent.inc({ endpoint, outcome });
  }

  setFailing(endpoint: string, isFailing: boolean): void {
    this.#failing.set({ endpoint }, isFailing ? 1 : 0);
  }

  /** The endpoint does not exist any more. */
  forget(endpoint: string): void {
    this.#failing.remove({ endpoint });
  }
}
