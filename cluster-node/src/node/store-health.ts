import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { scrapedMetrics } from '@grapevine/shared/telemetry/scraped-metrics.ts';
import { Counter, Histogram, type Registry } from '@prometheus-io/client';
import type { Logger } from 'pino';
import type { StoreObserver } from '../store/store-observer.ts';

/** Histogram buckets in seconds, from the fastest disks to a disk that hangs. */
const buckets = [0.0001, 0.00025, 0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 1, 5, 30];

/**
 * Time after which a disk with an unfinished write is treated as failed, in milliseconds. A busy disk needs far less,
 * and clients wait longer.
 */
const defaultStallMs = 10_000;

/** The health of the node's disk, for readiness, metrics and log lines. */
export class StoreHealth implements StoreObserver {
  /** Why the store rejects writes, or undefined if it accepts them. */
  trouble: GrapevineError | undefined;
  readonly #logger: Logger;
  readonly #clock: Clock;
  readonly #stallMs: number;
  readonly #recovered = new Set<() => void>();
  readonly #transferred = new Set<() => void>();
  /** Start times of the unfinished writes, oldest first. */
  readonly #begun: number[] = [];
  readonly #writes: Histogram;
  readonly #bytes: Counter;
  readonly #transfers: Histogram;
  readonly #failures: Counter<'code'>;

  constructor(registry: Registry, logger: Logger, clock: Clock, stallMs = defaultStallMs) {
    this.#clock = clock;
    this.#logger = logger;
    this.#stallMs = stallMs;
    const registers = [registry];
    this.#writes = new Histogram({
      name: 'grapevine_store_write_seconds',
      help: 'Time from a write to the store until it is on disk.',
      buckets,
      registers,
    });
    this.#bytes = new Counter({
      name: 'grapevine_store_written_bytes_total',
      help: 'Bytes written to the journal.',
      registers,
    });
    this.#transfers = new Histogram({
      name: 'grapevine_store_transfer_seconds',
      help: 'Time for moving journalled writes to the database.',
      buckets,
      registers,
    });
    this.#failures = new Counter({
      name: 'grapevine_store_failures_total',
      help: 'Times that the store began to reject writes, by error code.',
      labelNames: ['code'],
      registers,
    });
    const { gauge } = scrapedMetrics(registry);
    const isWritable = (): number => (this.refusal === undefined ? 1 : 0);
    gauge('grapevine_store_writable', '1 if the store accepts writes, otherwise 0.', isWritable);
    gauge(
      'grapevine_store_oldest_write_seconds',
      'Age of the oldest unfinished write.',
      () => this.#oldestWriteMs() / 1_000,
    );
  }

  /** Why publishes are rejected: the store rejects writes, or its disk has not responded for too long. */
  get refusal(): GrapevineError | undefined {
    if (this.trouble !== undefined) return this.trouble;
    const waitedMs = this.#oldestWriteMs();
    if (waitedMs < this.#stallMs) return undefined;
    const seconds = Math.floor(waitedMs / 1_000);
    return new GrapevineError('DISK_FAILED', `The disk has not finished a write for ${seconds} s.`, {
      retryAfterSeconds: 1,
    });
  }

  /** Calls `listener` each time the store accepts writes again. */
  onRecovered(listener: () => void): void {
    this.#recovered.add(listener);
  }

  /** Calls `listener` each time the database has received the journal's changes. */
  onTransferred(listener: () => void): void {
    this.#transferred.add(listener);
  }

  #oldestWriteMs(): number {
    const [oldest] = this.#begun;
    return oldest === undefined ? 0 : this.#clock.monotonicMs() - oldest;
  }

  begun(): void {
    this.#begun.push(this.#clock.monotonicMs());
  }

  ended(bytes: number | undefined): void {
    const began = this.#begun.shift();
    if (began === undefined || bytes === undefined) return;
    this.#writes.observe((this.#clock.monotonicMs() - began) / 1_000);
    this.#bytes.inc(bytes);
  }

  transferred(milliseconds: number): void {
    this.#transfers.observe(milliseconds / 1_000);
    for (const listener of this.#transferred) listener();
  }

  failed(trouble: GrapevineError): void {
    this.trouble = trouble;
    this.#failures.inc({ code: trouble.code });
    this.#logger.error({ err: trouble }, 'the store rejects writes');
  }

  recovered(): void {
    this.trouble = undefined;
    this.#logger.info('the store accepts writes again');
    for (const listener of this.#recovered) listener();
  }
}
