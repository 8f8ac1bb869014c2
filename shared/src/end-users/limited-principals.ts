import type { Registry } from '@prometheus-io/client';
import type { Clock } from '../ports/clock.ts';
import { exposeGauge } from '../telemetry/scraped-metrics.ts';

export const limitedMetric = 'grapevine_limited_principal_refusals';

/**
 * The most entries to keep, because every entry is a series of a metric. An operator looks only for the few principals
 * with the most refusals.
 */
const maxEntries = 20;
/** Milliseconds for which an entry stays after its last refusal: as long as the console's charts reach back. */
const keepMs = 15 * 60_000;

interface Entry {
  readonly labels: { readonly principal: string; readonly limit: string; readonly cell?: string };
  readonly refusals: number;
  readonly lastMs: number;
}

/** The principals that this process has refused most recently, with the limits that they reached. */
export class LimitedPrincipals {
  readonly #clock: Clock;
  /** In the order of their last refusals. */
  readonly #entries = new Map<string, Entry>();

  constructor(registry: Registry, clock: Clock) {
    this.#clock = clock;
    exposeGauge(registry, {
      name: limitedMetric,
      help: 'Refusals of the 20 principals and limits that were refused last, until 15 minutes after the last one.',
      labelNames: ['principal', 'limit', 'cell'],
      samples: () =>
        [...this.#entries.values()].filter((one) => this.#isRecent(one)).map((one) => [one.labels, one.refusals]),
    });
  }

  /** `limit` is the name of the option. */
  add(principal: string, limit: string, cell?: string): void {
    const labels = cell === undefined ? { principal, limit } : { principal, limit, cell };
    const key = JSON.stringify(labels);
    const earlier = this.#entries.get(key);
    const refusals = earlier !== undefined && this.#isRecent(earlier) ? earlier.refusals + 1 : 1;
    this.#entries.delete(key);
    this.#entries.set(key, { labels, refusals, lastMs: this.#clock.monotonicMs() });
    const [oldest] = this.#entries.keys();
    if (this.#entries.size > maxEntries && oldest !== undefined) this.#entries.delete(oldest);
  }

  #isRecent({ lastMs }: Entry): boolean {
    return this.#clock.monotonicMs() - lastMs < keepMs;
  }
}
