import {
  createSourceEventStream,
  type ExecutionArgs,
  type ExecutionResult,
  executeSubscriptionEvent,
  type ValidatedSubscriptionArgs,
  validateSubscriptionArgs,
} from 'graphql';
import { isAsyncIterable, type Plugin } from 'graphql-yoga';
import { contextOf, type GraphContext, type GraphSources } from '../graphql/graph-context.ts';
import { selectionKey } from './selection-key.ts';

/** Yoga's convention for a result whose JSON is known. */
export type EncodedResult = ExecutionResult & { readonly stringify?: () => string };

type Execution = EncodedResult | Promise<EncodedResult>;

/**
 * Runs subscriptions by graphql-js, and without the request's deadline: that applies only to the first byte of the
 * response. An event is executed and encoded once for all subscribers that get the same object and have selected the
 * same fields.
 */
export function useSharedResults(sources: GraphSources): Plugin<GraphContext> {
  const recent = new RecentResults();
  return {
    onSubscribe({ context, setSubscribeFn }) {
      const { caller, hasStreams, consistency, reportCost, reportToken } = context;
      const lasting = {
        caller: { ...caller, deadlineMs: undefined },
        hasStreams,
        consistency,
        reportCost,
        reportToken,
      };
      setSubscribeFn(subscribeWith(recent, () => contextOf(lasting, sources)));
    },
  };
}

/**
 * Each execution gets a context of its own, because the caches of its loaders would grow as long as a subscription
 * lasts.
 */
function subscribeWith(recent: RecentResults, createContext: () => GraphContext) {
  return async (unchecked: ExecutionArgs): Promise<ExecutionResult | AsyncIterable<ExecutionResult>> => {
    const args = validateSubscriptionArgs({ ...unchecked, contextValue: undefined });
    if (!('schema' in args)) return { errors: args };
    const events = await createSourceEventStream({ ...args, contextValue: createContext() });
    return isAsyncIterable(events) ? new Results(events, args, createContext, recent) : events;
  };
}

/** The results of one subscription. Unlike a generator, it ends its source while it waits for an event. */
class Results implements AsyncIterableIterator<ExecutionResult> {
  readonly #events: AsyncIterator<unknown>;
  readonly #args: ValidatedSubscriptionArgs;
  readonly #key: string | undefined;
  readonly #createContext: () => GraphContext;
  readonly #recent: RecentResults;

  constructor(
    events: AsyncIterable<unknown>,
    args: ValidatedSubscriptionArgs,
    createContext: () => GraphContext,
    recent: RecentResults,
  ) {
    this.#events = events[Symbol.asyncIterator]();
    this.#args = args;
    this.#key = selectionKey(args);
    this.#createContext = createContext;
    this.#recent = recent;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<ExecutionResult>> {
    const step = await this.#events.next();
    if (step.done === true) return step;
    const result =
      this.#key === undefined
        ? this.#execute(step.value)
        : this.#recent.of(this.#key).getOrInsertComputed(step.value, (event) => this.#execute(event));
    return { done: false, value: result instanceof Promise ? await result : result };
  }

  async return(): Promise<IteratorResult<ExecutionResult>> {
    await this.#events.return?.();
    return { done: true, value: undefined };
  }

  #execute(event: unknown): Execution {
    const result = executeSubscriptionEvent({ ...this.#args, rootValue: event, contextValue: this.#createContext() });
    return result instanceof Promise ? result.then(encoded) : encoded(result);
  }
}

/** Errors are encoded later, after they have got their codes. */
function encoded(result: ExecutionResult): EncodedResult {
  if (result.errors !== undefined) return result;
  const json = JSON.stringify(result);
  return { ...result, stringify: () => json };
}

/** The results of this turn of the event loop. Subscribers that keep up all get an event in the same turn. */
class RecentResults {
  readonly #bySelection = new Map<string, Map<unknown, Execution>>();

  /** Returns the results for a selection, by event. */
  of(key: string): Map<unknown, Execution> {
    if (this.#bySelection.size === 0) setImmediate(() => this.#bySelection.clear());
    return this.#bySelection.getOrInsertComputed(key, () => new Map());
  }
}
