/**
 * Keeps calls with the same name in order, although a request can be retried or overtaken. While one is under way,
 * later ones wait. They then start in the same turn, so that the client sends them in one batch.
 */
export class InOrder {
  /** By name, the calls that wait. A name is here while one of its calls is under way. */
  readonly #waiting = new Map<string, (() => Promise<void>)[]>();

  run(name: string, call: () => Promise<unknown>): Promise<void> {
    return new Promise((resolve, reject) => {
      const start = (): Promise<void> => call().then(() => resolve(), reject);
      const waiting = this.#waiting.get(name);
      if (waiting === undefined) void this.#runAll(name, [start]);
      else waiting.push(start);
    });
  }

  async #runAll(name: string, waiting: (() => Promise<void>)[]): Promise<void> {
    this.#waiting.set(name, waiting);
    while (waiting.length > 0) await Promise.all(waiting.splice(0).map((start) => start()));
    this.#waiting.delete(name);
  }
}
