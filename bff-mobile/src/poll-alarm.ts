import type { Feeds } from '@grapevine/bff-core/cluster-client/feeds/feeds.ts';
import type { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';

/** Wakes a long poll when there is news, or when its time is over. */
export class PollAlarm implements Disposable {
  readonly #feeds: Pick<Feeds, 'stopped'>;
  readonly #signal: AbortSignal | undefined;
  readonly #timer: NodeJS.Timeout;
  #rung = Promise.withResolvers<void>();
  #isDue = false;
  #error: GrapevineError | undefined;

  constructor(feeds: Pick<Feeds, 'stopped'>, waitMs: number, signal: AbortSignal | undefined) {
    this.#feeds = feeds;
    this.#signal = signal;
    this.#timer = setTimeout(() => this.handleEvent(), waitMs);
    signal?.addEventListener('abort', this);
  }

  get isOver(): boolean {
    return this.#isDue || this.#signal?.aborted === true || this.#feeds.stopped;
  }

  /**
   * Resolves when the alarm has rung since the last call. Throws the error of a subscription, unless the service stops.
   */
  async next(): Promise<void> {
    if (!this.isOver) await this.#rung.promise;
    this.#rung = Promise.withResolvers();
    if (this.#error !== undefined && !this.#feeds.stopped) throw this.#error;
  }

  ring(): void {
    this.#rung.resolve();
  }

  fail(error: GrapevineError): void {
    this.#error = error;
    this.ring();
  }

  /** Called after `waitMs`, and when the client disconnects. */
  handleEvent(): void {
    this.#isDue = true;
    this.ring();
  }

  [Symbol.dispose](): void {
    clearTimeout(this.#timer);
    this.#signal?.removeEventListener('abort', this);
  }
}
