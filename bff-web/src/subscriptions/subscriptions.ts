import type { Caller } from '@grapevine/shared/cluster-client/caller.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ExecutionArgs, type ExecutionResult, GraphQLError, getOperationAST } from 'graphql';
import type { SubscribePayload } from 'graphql-ws';
import { type GraphQLParams, isAsyncIterable } from 'graphql-yoga';
import type { Transport } from '../graphql/graph-context.ts';
import { graphQLErrorOf, presentErrors, type ReportFor } from '../graphql/graphql-errors.ts';
import type { Yoga } from '../graphql/yoga.ts';
import type { PersistedOperations } from '../limits/persisted-operations.ts';
import { type SubscriberResults, subscriberResults } from './subscriber-results.ts';

export interface SubscriptionParts {
  readonly yoga: Yoga;
  readonly persisted: PersistedOperations;
  readonly reportFor: ReportFor;
  readonly slowReaderMs: number;
}

/** The client of a WebSocket. */
export interface Subscriber extends Pick<Caller, 'identity' | 'requestId'> {
  /** Closes the connection of a client that reads too slowly. */
  readonly cut: () => void;
}

export interface StartedSubscription extends ExecutionArgs {
  /** One result if the subscription's field failed. `return` of a stream also ends it at the node. */
  readonly results: ExecutionResult | SubscriberResults;
}

/** Starts a subscription of a WebSocket with Yoga's schema, context and plugins. Returns the errors of a request that cannot be executed. */
export async function startSubscription(
  { yoga, persisted, reportFor, slowReaderMs }: SubscriptionParts,
  payload: SubscribePayload,
  { identity, requestId, cut }: Subscriber,
): Promise<StartedSubscription | readonly GraphQLError[]> {
  const ended = new AbortController();
  const transport: Transport = {
    caller: { identity, requestId, signal: ended.signal },
    consistency: undefined,
    reportCost: ignore,
    reportToken: ignore,
    hasStreams: true,
  };
  try {
    const params = persisted.resolve(payload as GraphQLParams);
    const { schema, parse, validate, contextFactory, subscribe } = yoga.getEnveloped({ transport, params });
    const document = parse(params.query);
    const errors = validate(schema, document);
    if (errors.length > 0) return errors;
    const operationName = params.operationName || undefined;
    const type = getOperationAST(document, operationName)?.operation ?? 'subscription';
    if (type !== 'subscription') {
      throw new GrapevineError(
        'BAD_REQUEST',
        `Send a ${type} as an HTTP request; the WebSocket supports only subscriptions.`,
      );
    }
    const contextValue = await contextFactory();
    const args = { schema, document, operationName, variableValues: params.variables, contextValue };
    const result: ExecutionResult | AsyncIterable<ExecutionResult> = await subscribe(args);
    const present = (one: ExecutionResult): ExecutionResult => presentErrors(one, reportFor(requestId));
    if (!isAsyncIterable(result)) {
      // Only errors of fields have a path.
      return result.errors?.every(({ path }) => path === undefined)
        ? result.errors
        : { ...args, results: present(result) };
    }
    const results = subscriberResults(result, { present, readTimeoutMs: slowReaderMs, cut });
    const finish = results.return;
    results.return = () => {
      ended.abort();
      return finish();
    };
    return { ...args, results };
  } catch (error) {
    return [error instanceof GraphQLError ? error : graphQLErrorOf(toGrapevineError(error))];
  }
}

/** Cost and consistency token are reported only in headers of HTTP responses. */
function ignore(): void {}
