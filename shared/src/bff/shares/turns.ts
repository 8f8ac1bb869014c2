/** Runs a few tasks of each principal at a time, in order. Callers limit how many wait. */
export class Turns {
  readonly #maxRunning: number;
  readonly #lines = new Map<string, { running: number; readonly waiting: (() => void)[] }>();

  constructor(maxRunning: number) {
    this.#maxRunning = maxRunning;
  }

  async run<Result>(principal: string, task: () => Promise<Result>): Promise<Result> {
    const line = this.#lines.getOrInsertComputed(principal, () => ({ running: 0, waiting: [] }));
    if (line.running < this.#maxRunning) line.running++;
    else await new Promise<void>((resolve) => line.waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = line.waiting.shift();
      if (next !== undefined) next();
      else if (--line.running === 0) this.#lines.delete(principal);
    }
  }
}
