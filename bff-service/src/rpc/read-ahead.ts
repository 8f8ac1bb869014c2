export interface ReadAheadLimits<Item> {
  /** Items that may wait; the source is not read while there are more. */
  readonly maxItems: number;
  /** The limit for the total size of the waiting items. The last item may exceed it. */
  readonly maxSize: number;
  readonly sizeOf: (item: Item) => number;
}

/**
 * Reads a source ahead of its consumer, so that the next items are there as soon as the consumer is ready for them. A
 * source that delivers faster is read only as fast as its items are taken.
 */
export class ReadAhead<Item> {
  readonly #limits: ReadAheadLimits<Item>;
  #waiting: Item[] = [];
  #size = 0;
  #isOver = false;
  #failure: { readonly reason: unknown } | undefined;
  /** Wakes whichever side waits for the other: they never wait at the same time. */
  #wake: () => void = () => {};

  constructor(source: AsyncIterable<Item>, limits: ReadAheadLimits<Item>) {
    this.#limits = limits;
    void this.#read(source);
  }

  /**
   * Returns as many of the waiting items as `count` says, at least one; none when the source has ended or `stop` was
   * called. Throws the error of the source after its last item.
   */
  async take(count: (waiting: readonly Item[]) => number): Promise<readonly Item[]> {
    while (this.#waiting.length === 0 && !this.#isOver) await this.#change();
    if (this.#waiting.length === 0 && this.#failure !== undefined) throw this.#failure.reason;
    if (this.#waiting.length === 0) return [];
    const taken = this.#waiting.splice(0, Math.max(1, count(this.#waiting)));
    for (const item of taken) this.#size -= this.#limits.sizeOf(item);
    this.#wake();
    return taken;
  }

  /** Drops what is waiting and reads nothing more. */
  stop(): void {
    this.#isOver = true;
    this.#waiting = [];
    this.#wake();
  }

  get #isFull(): boolean {
    return this.#waiting.length >= this.#limits.maxItems || this.#size >= this.#limits.maxSize;
  }

  async #read(source: AsyncIterable<Item>): Promise<void> {
    try {
      for await (const item of source) {
        if (this.#isOver) return;
        this.#waiting.push(item);
        this.#size += this.#limits.sizeOf(item);
        this.#wake();
        while (this.#isFull && !this.#isOver) await this.#change();
      }
    } catch (reason) {
      this.#failure = { reason };
    } finally {
      this.#isOver = true;
      this.#wake();
    }
  }

  #change(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
    });
  }
}
