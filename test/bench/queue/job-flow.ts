export interface Load {
  /** Jobs in one publish, and what a worker takes at a time. */
  readonly batch: number;
  /** Publishers, and as many workers. */
  readonly clients: number;
}

/** One measurement: publishers continue until its time is up, then the workers finish what is left. */
export class JobFlow {
  readonly load: Load;
  /** Aborted when all jobs are finished. */
  readonly over: AbortSignal;
  readonly #over = new AbortController();
  readonly #maxOpen: number;
  readonly #endMs: number;
  #open = 0;
  #finished = 0;
  #waiting: (() => void)[] = [];

  constructor(durationMs: number, load: Load) {
    this.load = load;
    this.over = this.#over.signal;
    // One batch for each publisher and worker. With fewer, workers would wait; with more, the rest after the end takes long.
    this.#maxOpen = 2 * load.clients * load.batch;
    this.#endMs = performance.now() + durationMs;
  }

  get finished(): number {
    return this.#finished;
  }

  /** Resolves when a publisher can publish `count` jobs; with false when the time is up. */
  async mayPublish(count: number): Promise<boolean> {
    while (this.#open + count > this.#maxOpen) {
      await new Promise<void>((resolve) => {
        this.#waiting.push(resolve);
      });
    }
    this.#endIfFinished();
    if (this.#isTimeUp) return false;
    this.#open += count;
    return true;
  }

  /** Workers have finished `count` jobs. */
  finish(count: number): void {
    this.#open -= count;
    this.#finished += count;
    for (const resume of this.#waiting.splice(0)) resume();
    this.#endIfFinished();
  }

  get #isTimeUp(): boolean {
    return performance.now() >= this.#endMs;
  }

  #endIfFinished(): void {
    if (this.#open === 0 && this.#isTimeUp) this.#over.abort();
  }
}
