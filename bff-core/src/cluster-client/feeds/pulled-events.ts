import { type GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { messages, smallEventBytes } from './feed-kinds.ts';
import { maxDeliveryBytes } from './read-page.ts';
import type { ErasureEvent, MessageEvent, Sink, Subscription } from './subscription.ts';

const end = { done: true, value: undefined } as const;

/**
 * A subscription for consumers that ask for each event. The subscription starts with the first call of `next`, and ends
 * with `return`, even while `next` waits, or when `signal` is aborted. One call of `next` may be pending at a time.
 */
export class PulledEvents<Event extends MessageEvent | ErasureEvent>
  implements AsyncIterableIterator<Event, undefined>, Sink<Event>
{
  readonly #subscribe: (sink: Sink<Event>) => Subscription;
  readonly #signal: AbortSignal | undefined;
  #subscription: Subscription | undefined;
  readonly #deliveries: (readonly Event[])[] = [];
  /** The number of events of the first delivery that the consumer has taken. */
  #taken = 0;
  /** Bytes that were delivered since the buffer was last empty. */
  #bytes = 0;
  #isEnded = false;
  #error: GrapevineError | undefined;
  #wake: (() => void) | undefined;

  constructor(subscribe: (sink: Sink<Event>) => Subscription, signal: AbortSignal | undefined) {
    this.#subscribe = subscribe;
    this.#signal = signal;
  }

  /**
   * A token that covers the events that the consumer has taken, and the events that were skipped since. Undefined
   * before the start, after the end, and while events wait in the buffer.
   */
  get token(): string | undefined {
    return this.#deliveries.length === 0 && !this.#isEnded ? this.#subscription?.token : undefined;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Event, undefined>> {
    if (this.#deliveries.length === 0) await this.#untilDelivery();
    const [events = []] = this.#deliveries;
    const value = events[this.#taken];
    if (value === undefined) return this.#finish();
    this.#take(1);
    return { done: false, value };
  }

  /** Like `next`, but returns the events that arrived together. */
  async nextBatch(): Promise<IteratorResult<readonly Event[], undefined>> {
    if (this.#deliveries.length === 0) await this.#untilDelivery();
    const value = this.#deliveries[0]?.slice(this.#taken);
    if (value === undefined) return this.#finish();
    this.#take(value.length);
    return { done: false, value };
  }

  return(): Promise<IteratorResult<Event, undefined>> {
    this.handleEvent();
    return Promise.resolve(end);
  }

  deliver(events: readonly Event[]): boolean {
    this.#wake?.();
    this.#deliveries.push(events);
    for (const event of events) {
      this.#bytes += 'message' in event ? messages.sizeOf(event) : smallEventBytes + event.token.length;
    }
    // Returning false pauses the subscription, and resuming it usually costs a read at a node. So events are buffered
    // up to this limit, and a short delay of the consumer causes no pause.
    return this.#bytes < maxDeliveryBytes;
  }

  fail(error: GrapevineError): void {
    this.#error = error;
    this.#end();
  }

  /** Called when `signal` is aborted. */
  handleEvent(): void {
    this.#deliveries.length = 0;
    this.#error = undefined;
    this.#end();
  }

  #untilDelivery(): Promise<void> | undefined {
    if (this.#isEnded || this.#signal?.aborted === true) return undefined;
    if (this.#subscription === undefined) {
      try {
        this.#subscription = this.#subscribe(this);
      } catch (error) {
        this.fail(toGrapevineError(error));
        return undefined;
      }
      this.#signal?.addEventListener('abort', this);
    }
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }

  #take(count: number): void {
    this.#taken += count;
    if (this.#taken < (this.#deliveries[0]?.length ?? 0)) return;
    this.#taken = 0;
    this.#deliveries.shift();
    if (this.#deliveries.length > 0) return;
    this.#bytes = 0;
    this.#subscription?.resume();
  }

  #finish(): typeof end {
    const error = this.#error;
    this.#error = undefined;
    if (error !== undefined) throw error;
    return end;
  }

  #end(): void {
    this.#isEnded = true;
    this.#signal?.removeEventListener('abort', this);
    this.#subscription?.close();
    this.#wake?.();
  }
}
