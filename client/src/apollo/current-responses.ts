import type { Forward, Observer, Operation } from './link-types.ts';

/** The attempts of one query are limited, because the application's own code may clear the store during each. */
const maxAttempts = 4;

/**
 * Sends a query again if the user or the permissions have changed while it was under way. It is not enough that Apollo
 * cancels such a query, because it gives the response to equal queries that have started since.
 */
export class CurrentResponses {
  #changes = 0;

  /** Marks the responses to all queries that are under way as outdated. */
  outdate(): void {
    this.#changes++;
  }

  /** Returns a `forward` for queries that passes on no outdated result or error. */
  only(forward: Forward): Forward {
    return (operation) => ({ subscribe: (observer) => this.#send(operation, forward, observer) });
  }

  #send(operation: Operation, forward: Forward, observer: Observer, attempt = 1): { unsubscribe(): void } {
    const changesBefore = this.#changes;
    let isCurrent: boolean | undefined;
    let repeated: { unsubscribe(): void } | undefined;
    const repeat = (): void => {
      if (attempt < maxAttempts) repeated = this.#send(operation, forward, observer, attempt + 1);
      else observer.error(new Error('The store was cleared or the permissions changed during every attempt.'));
    };
    // The first event decides for the whole response.
    const ifCurrent = (pass: () => void): void => {
      if (isCurrent === undefined) {
        isCurrent = this.#changes === changesBefore;
        if (!isCurrent) repeat();
      }
      if (isCurrent) pass();
    };
    const request = forward(operation).subscribe({
      next: (result) => ifCurrent(() => observer.next(result)),
      error: (error) => ifCurrent(() => observer.error(error)),
      complete: () => ifCurrent(() => observer.complete()),
    });
    return {
      unsubscribe: () => {
        request.unsubscribe();
        repeated?.unsubscribe();
      },
    };
  }
}
