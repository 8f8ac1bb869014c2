/** Thrown by work that takes too many steps. */
class TooMuchEffort extends Error {}

/**
 * Counts the steps of one check or comparison at a time: some schemas need exponentially many for a small message. A
 * step takes about as long as applying one keyword to one value. Counting steps instead of time gives every node the
 * same result.
 */
export class Effort {
  #left = 0;

  /** The steps that the last work has not used. Negative if that work took too many. */
  get left(): number {
    return this.#left;
  }

  /** Returns the result of `work`; `otherwise` if it takes more than `steps`, or more levels than the stack has. */
  within<Result>(steps: number, work: () => Result, otherwise: Result): Result {
    this.#left = steps;
    try {
      return work();
    } catch (error) {
      if (error instanceof TooMuchEffort || error instanceof RangeError) return otherwise;
      throw error;
    }
  }

  spend(steps: number): void {
    this.#left -= steps;
    if (this.#left < 0) throw new TooMuchEffort();
  }

  /** Counts one pass over a text. */
  read(text: string): void {
    this.spend(1 + text.length / 4);
  }
}
