/** Runs a few tasks with each key at a time, in order. Callers must limit how many tasks wait. */
export class Turns {
  readonly #maxRunning: number;
  readonly #lines = new Map<string, { running: number; readonly waiting: (() => void)[] }>();

  constructor(maxRunning: number) {
    this.#maxRunning = maxRunning;
  }

  async run<Result>(key: string, task: () => Promise<Result>): Promise<Result> {
    const line = this.#lines.getOrInsertComputed(key, () => ({ running: 0, waiting: [] }));
    if (line.running < this.#maxRunning) line.running++;
    else await new Promise<void>((resolve) => line.waiting.push(resolve));
    try {
      return await task();
    } finally {
      const next = line.waiting.shift();
      if (next !== undefined) next();
      else if (--line.running === 0) this.#lines.delete(key);
    }
  }
}
