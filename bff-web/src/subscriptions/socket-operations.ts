import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import type { Documents } from '@grapevine/bff-core/graphql/documents.ts';
import { graphQLErrorOf } from '@grapevine/bff-core/graphql/graphql-errors.ts';
import { type PlannedOperation, rootFieldsOf, rulesOf } from '@grapevine/bff-core/graphql/operation-cost.ts';
import type { Transport } from '@grapevine/bff-core/graphql/transport.ts';
import { freeJsonCharacters, type Spend, spendOnJson } from '@grapevine/bff-core/quotas/parsing-points.ts';
import type { Quotas } from '@grapevine/bff-core/quotas/quotas.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type ExecutionResult, GraphQLError, getOperationAST } from 'graphql';
import type { SubscribePayload } from 'graphql-ws';
import type { GraphQLParams } from 'graphql-yoga';
import type { Yoga } from '../graphql/yoga.ts';
import type { PersistedOperations } from '../limits/persisted-operations.ts';

export interface OperationParts {
  readonly yoga: Yoga;
  readonly persisted: PersistedOperations;
  readonly documents: Documents;
  readonly quotas: Quotas;
}

export interface OperationRequest {
  readonly payload: SubscribePayload;
  /** The whole message, as it was received. */
  readonly json: string;
}

/**
 * Starts an operation of a WebSocket with Yoga's schema, context and plugins. Never rejects: errors are returned as a
 * result. `admitSubscription` throws to refuse a subscription.
 */
export async function startOperation(
  { yoga, persisted, documents, quotas }: OperationParts,
  { payload, json }: OperationRequest,
  caller: Caller,
  admitSubscription: () => void,
): Promise<ExecutionResult | AsyncIterable<ExecutionResult>> {
  const transport: Transport = {
    caller,
    consistency: undefined,
    reportCost: ignore,
    reportToken: ignore,
    hasStreams: true,
  };
  try {
    if (isEndUser(caller.identity)) await quotas.operations.take(caller.identity.subject, 1);
    const params = persisted.resolve(payload as GraphQLParams);
    const { query = '' } = params;
    const read = (spend: Spend) => {
      spendOnJson(spend, json);
      return documents.read(query, spend);
    };
    const isFree = json.length < freeJsonCharacters && documents.isFree(query);
    const document = await quotas.parse(caller.identity, read, isFree);
    if ('errors' in document) return document;
    const { schema, contextFactory, execute, subscribe } = yoga.getEnveloped({ transport, params });
    const operationName = params.operationName || undefined;
    const operation = getOperationAST(document, operationName);
    const isSubscription = operation == null || operation.operation === 'subscription';
    if (isSubscription) admitSubscription();
    else requireOverSocket({ schema, document, operation, variables: {} });
    const contextValue = await contextFactory();
    const args = { schema, document, operationName, variableValues: params.variables, contextValue };
    return await (isSubscription ? subscribe(args) : execute(args));
  } catch (error) {
    return { errors: [error instanceof GraphQLError ? error : graphQLErrorOf(toGrapevineError(error))] };
  }
}

/**
 * The gateway's limits for requests do not see what a WebSocket carries, so queries and most mutations must not use a
 * WebSocket.
 */
function requireOverSocket(planned: PlannedOperation): void {
  const fields = rootFieldsOf(planned);
  if (fields.length > 0 && fields.every((field) => rulesOf(field).overSocket === true)) return;
  const message = `Send this ${planned.operation.operation} as an HTTP request; the WebSocket does not support it.`;
  throw new GrapevineError('BAD_REQUEST', message);
}

/** Cost and consistency token are reported only in headers of HTTP responses. */
function ignore(): void {}
