import { createHistogram, type RecordableHistogram } from 'node:perf_hooks';
import type { ExchangeOutcome } from './exchange.ts';
import { type Refusal, remedyFor } from './refusals.ts';

/** Latencies of successful requests, in milliseconds. */
export interface Latencies {
  readonly p50: number;
  readonly p90: number;
  readonly p99: number;
  readonly p999: number;
  readonly max: number;
}

/** The requests of one interval. */
export interface Slice {
  /** The start of the interval, in seconds from the start of the run. */
  readonly at: number;
  readonly succeeded: number;
  readonly failures: Readonly<Record<string, number>>;
  readonly latencyMs: Latencies | null;
}

export interface KindSummary {
  readonly name: string;
  readonly succeeded: number;
  readonly failed: number;
  readonly latencyMs: Latencies | null;
}

/** Maximum number of intervals in a run: as many points as a plot can show. */
const maxSlices = 300;
/** Latencies are recorded in whole microseconds up to two minutes, longer than any request takes. */
const highestMicroseconds = 120_000_000;

class Tally {
  readonly #latencies: RecordableHistogram;
  readonly failures: Record<string, number> = {};
  succeeded = 0;

  /** `figures` is the number of significant digits: three need 300 KB, two a tenth of that. */
  constructor(figures: 2 | 3) {
    this.#latencies = createHistogram({ lowest: 1, highest: highestMicroseconds, figures });
  }

  add({ latencyMs, failure }: ExchangeOutcome): void {
    if (failure !== undefined) {
      this.failures[failure] = (this.failures[failure] ?? 0) + 1;
      return;
    }
    this.succeeded++;
    this.#latencies.record(Math.min(highestMicroseconds, Math.max(1, Math.round(latencyMs * 1_000))));
  }

  get failed(): number {
    return Object.values(this.failures).reduce((sum, count) => sum + count, 0);
  }

  get latencyMs(): Latencies | null {
    return latenciesIn(this.#latencies);
  }
}

/** Returns null for an empty histogram: a number would make an outage look fast. */
export function latenciesIn(microseconds: RecordableHistogram): Latencies | null {
  if (microseconds.count === 0) return null;
  const at = (percentile: number): number => microseconds.percentile(percentile) / 1_000;
  return { p50: at(50), p90: at(90), p99: at(99), p999: at(99.9), max: at(100) };
}

/** Records the outcomes of requests: in total, by kind, and by interval. */
export class Recorder {
  readonly #startedMs: number;
  readonly sliceSeconds: number;
  readonly #all = new Tally(3);
  readonly #kinds = new Map<string, Tally>();
  readonly #slices: Tally[] = [];
  /** By remedy. */
  readonly #refusals = new Map<string, Refusal>();
  #loadSeconds: number;
  #succeededLate = 0;
  #shortestLatencyMs = Number.POSITIVE_INFINITY;

  /** `startedMs` is a time of the monotonic clock. `seconds` is the planned duration of the load. */
  constructor(startedMs: number, seconds: number) {
    this.#startedMs = startedMs;
    this.#loadSeconds = seconds;
    this.sliceSeconds = Math.max(1, Math.ceil(seconds / maxSlices));
  }

  add(outcome: ExchangeOutcome): void {
    this.#all.add(outcome);
    const kind = this.#kinds.getOrInsertComputed(outcome.name, () => new Tally(3));
    kind.add(outcome);
    const at = (outcome.endedMs - this.#startedMs) / 1_000;
    if (outcome.failure === undefined) {
      this.#shortestLatencyMs = Math.min(this.#shortestLatencyMs, outcome.latencyMs);
      if (at - this.#shortestLatencyMs / 1_000 > this.#loadSeconds) this.#succeededLate++;
    }
    const number = Math.max(0, Math.floor(at / this.sliceSeconds));
    while (this.#slices.length <= number) this.#slices.push(new Tally(2));
    this.#slices[number]?.add(outcome);
    const { failure: code, detail = '' } = outcome;
    const remedy = code === undefined ? undefined : remedyFor(code, detail);
    if (code === undefined || remedy === undefined) return;
    const earlier = this.#refusals.get(remedy) ?? { code, count: 0, detail, remedy };
    this.#refusals.set(remedy, { ...earlier, count: earlier.count + 1 });
  }

  /** Replaces the planned duration of the load. Call it before that load has ended, or at its end. */
  endLoadAt(seconds: number): void {
    this.#loadSeconds = seconds;
  }

  /** How long requests are sent, in seconds. */
  get loadSeconds(): number {
    return this.#loadSeconds;
  }

  /**
   * Successful responses per second of load. A response counts if it arrives by the end of the load plus the shortest
   * latency, which even an idle target needs. Later responses have waited in a backlog, so they would make an
   * overloaded target look as fast as the offered rate.
   */
  get perSecond(): number {
    return (this.succeeded - this.#succeededLate) / Math.max(this.#loadSeconds, 0.001);
  }

  /** The share of requests that failed. */
  get errorRate(): number {
    return this.failed / Math.max(1, this.succeeded + this.failed);
  }

  /** The limits that refused requests, the most frequent first. */
  get refusals(): Refusal[] {
    return [...this.#refusals.values()].sort((a, b) => b.count - a.count);
  }

  get succeeded(): number {
    return this.#all.succeeded;
  }

  get failed(): number {
    return this.#all.failed;
  }

  get failures(): Readonly<Record<string, number>> {
    return this.#all.failures;
  }

  get latencyMs(): Latencies | null {
    return this.#all.latencyMs;
  }

  kinds(): KindSummary[] {
    return [...this.#kinds]
      .map(([name, { succeeded, failed, latencyMs }]) => ({ name, succeeded, failed, latencyMs }))
      .sort((a, b) => a.name.localeCompare(b.name));
  }

  slices(): Slice[] {
    return this.#slices.map(({ succeeded, failures, latencyMs }, i) => ({
      at: i * this.sliceSeconds,
      succeeded,
      failures,
      latencyMs,
    }));
  }
}
