import { endOfTurn } from '../transport/end-of-turn.ts';

/**
 * Lets work that starts in one turn of the event loop end in one turn, in the order of its start, and after that of
 * earlier turns. The publisher keeps the order of messages only if they reach it like this.
 */
export class SameTurn {
  /** The work that has started in this turn. */
  #started: Promise<unknown>[] | undefined;
  /** Resolves when all work so far has ended. */
  #ended: Promise<unknown> = Promise.resolve();

  async add<Result>(work: Promise<Result>): Promise<Result> {
    if (this.#started === undefined) {
      const started = [this.#ended];
      this.#started = started;
      this.#ended = endOfTurn().then(async () => {
        this.#started = undefined;
        await Promise.all(started);
      });
    }
    // The caller gets the error, but only in its turn.
    this.#started.push(work.catch(() => undefined));
    await this.#ended;
    return work;
  }
}
