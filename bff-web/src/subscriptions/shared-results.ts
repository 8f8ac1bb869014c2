import { executeValidated } from '@grapevine/bff-core/graphql/execution/execute.ts';
import { ResultSize } from '@grapevine/bff-core/graphql/result-size.ts';
import type { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import {
  createSourceEventStream,
  type ExecutionArgs,
  type ExecutionResult,
  type ValidatedSubscriptionArgs,
  validateSubscriptionArgs,
} from 'graphql';
import { isAsyncIterable, type Plugin } from 'graphql-yoga';
import { contextOf, type GraphContext, type GraphSources } from '../context/graph-context.ts';
import { EventLimits, type MeasuredEvent } from '../limits/event-limits.ts';
import { selectionKey } from './selection-key.ts';

/** Yoga's convention for a result whose JSON is known. */
export type EncodedResult = ExecutionResult & { readonly stringify?: () => string };

interface Executed extends MeasuredEvent {
  readonly result: EncodedResult;
}

type Execution = Executed | Promise<Executed>;

interface SubscriptionParts {
  readonly recent: RecentResults;
  /**
   * Each execution gets a new context, because the caches of its loaders would grow as long as a subscription lasts.
   */
  readonly createContext: () => GraphContext;
  readonly maxBytes: number;
  readonly quotas: Quotas;
}

/**
 * Runs subscriptions without the request's deadline: the deadline applies only to the first byte of the response. An
 * event is executed and encoded once for all subscribers that get the same object and have selected the same fields.
 * `maxBytes` limits an event as it does a response.
 */
export function useSharedResults(sources: GraphSources, maxBytes: number, quotas: Quotas): Plugin<GraphContext> {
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
      setSubscribeFn(subscribeWith({ recent, createContext: () => contextOf(lasting, sources), maxBytes, quotas }));
    },
  };
}

function subscribeWith(parts: SubscriptionParts) {
  return async (unchecked: ExecutionArgs): Promise<ExecutionResult | AsyncIterable<ExecutionResult>> => {
    const args = validateSubscriptionArgs({ ...unchecked, contextValue: undefined });
    if (!('schema' in args)) return { errors: args };
    const contextValue = parts.createContext();
    // Created before the source starts: the constructor throws for an invalid argument of a directive, and nothing
    // would then end the source.
    const limits = new EventLimits(contextValue.caller.identity, args, parts.maxBytes, parts.quotas);
    const events = await createSourceEventStream({ ...args, contextValue });
    if (!isAsyncIterable(events)) return events;
    return new Results(events, args, limits, parts);
  };
}

/**
 * The results of one subscription. Unlike a generator, this iterator can end its source while it waits for an event.
 */
class Results implements AsyncIterableIterator<ExecutionResult> {
  readonly #events: AsyncIterator<unknown>;
  readonly #args: ValidatedSubscriptionArgs;
  readonly #key: string | undefined;
  readonly #limits: EventLimits;
  readonly #parts: SubscriptionParts;

  constructor(
    events: AsyncIterable<unknown>,
    args: ValidatedSubscriptionArgs,
    limits: EventLimits,
    parts: SubscriptionParts,
  ) {
    this.#events = events[Symbol.asyncIterator]();
    this.#args = args;
    this.#key = selectionKey(args);
    this.#limits = limits;
    this.#parts = parts;
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async next(): Promise<IteratorResult<ExecutionResult>> {
    try {
      const step = await this.#events.next();
      if (step.done === true) return await this.return();
      const execution =
        this.#key === undefined
          ? this.#execute(step.value)
          : this.#parts.recent.of(this.#key).getOrInsertComputed(step.value, (event) => this.#execute(event));
      const executed = execution instanceof Promise ? await execution : execution;
      const admitting = this.#limits.admit(step.value, executed);
      if (admitting !== undefined) await admitting;
      return { done: false, value: executed.result };
    } catch (error) {
      await this.return();
      throw error;
    }
  }

  async return(): Promise<IteratorResult<ExecutionResult>> {
    this.#limits.close();
    await this.#events.return?.();
    return { done: true, value: undefined };
  }

  #execute(event: unknown): Execution {
    const { createContext, maxBytes } = this.#parts;
    const result = executeValidated({ ...this.#args, rootValue: event, contextValue: createContext() });
    return result instanceof Promise ? result.then((done) => measured(done, maxBytes)) : measured(result, maxBytes);
  }
}

/**
 * A result is encoded only when the limits admit it for a first subscriber. Errors are encoded after they have got
 * their codes.
 */
function measured(result: ExecutionResult, maxBytes: number): Executed {
  const size = new ResultSize(result, maxBytes);
  if (result.errors !== undefined) return { result, size, stringify: undefined };
  let json: string | undefined;
  const stringify = (): string => {
    json ??= JSON.stringify(result);
    return json;
  };
  return { result: { ...result, stringify }, size, stringify };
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
