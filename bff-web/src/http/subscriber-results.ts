import {
  type ReadTimeout,
  type TimedItems,
  withReadTimeout,
} from '@grapevine/bff-core/cluster-client/streams/read-timeout.ts';
import { graphQLErrorOf } from '@grapevine/bff-core/graphql/graphql-errors.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { ExecutionResult } from 'graphql';

export interface Subscriber extends ReadTimeout {
  /** Prepares a result for the client. */
  readonly present: (result: ExecutionResult) => ExecutionResult;
}

/** Results for one client. `return` ends their source, even while waiting for the next result. */
export type SubscriberResults = TimedItems<ExecutionResult>;

/**
 * Returns results like `withReadTimeout`. For a client that reads too slowly, the last result is the error
 * `SLOW_READER`.
 */
export function subscriberResults(
  results: AsyncIterable<ExecutionResult>,
  { present, ...timeout }: Subscriber,
): SubscriberResults {
  const timed = withReadTimeout(results, timeout);
  return {
    [Symbol.asyncIterator]() {
      return this;
    },
    async next() {
      try {
        const step = await timed.next();
        return step.done === true ? step : { done: false, value: present(step.value) };
      } catch (error) {
        if (!(error instanceof GrapevineError && error.code === 'SLOW_READER')) throw error;
        return { done: false, value: present({ errors: [graphQLErrorOf(error)] }) };
      }
    },
    return: () => timed.return(),
  };
}
