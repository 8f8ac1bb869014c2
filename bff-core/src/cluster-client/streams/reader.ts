const finished = { done: true, value: undefined } as const;

/**
 * The items of one client, for a `for await` loop. Each item is made only when the client asks for it, so a slow client
 * delays no other client. The reader ends with `return`, also while it waits for an item, or when `signal` is aborted.
 */
export class Reader<Item> implements AsyncIterableIterator<Item, undefined> {
  readonly #take: () => Item | undefined;
  readonly #release: () => void;
  readonly #signal: AbortSignal | undefined;
  #wake: (() => void) | undefined;
  #isEnded = false;

  /** `take` returns the next item if there is one. `release` is called once, at the end. */
  constructor(take: () => Item | undefined, release: () => void, signal: AbortSignal | undefined) {
    this.#take = take;
    this.#release = release;
    this.#signal = signal;
    signal?.addEventListener('abort', this.end);
    if (signal?.aborted === true) this.end();
  }

  readonly end = (): void => {
    if (this.#isEnded) return;
    this.#isEnded = true;
    this.#signal?.removeEventListener('abort', this.end);
    this.#release();
    this.wake();
  };

  /** Must be called when `take` may have an item. */
  wake(): void {
    this.#wake?.();
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<Item, undefined>> {
    let step = this.#step();
    for (; step === undefined; step = this.#step()) await this.#woken();
    return step;
  }

  /** Like `next`, but returns undefined if there is no item after `ms` milliseconds. */
  async nextWithin(ms: number): Promise<IteratorResult<Item, undefined> | undefined> {
    let isLate = false;
    const timer = setTimeout(() => {
      isLate = true;
      this.wake();
    }, ms);
    let step = this.#step();
    for (; step === undefined && !isLate; step = this.#step()) await this.#woken();
    clearTimeout(timer);
    return step;
  }

  async return(): Promise<IteratorResult<Item, undefined>> {
    this.end();
    return finished;
  }

  #step(): IteratorResult<Item, undefined> | undefined {
    if (this.#isEnded) return finished;
    const value = this.#take();
    return value === undefined ? undefined : { done: false, value };
  }

  #woken(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
