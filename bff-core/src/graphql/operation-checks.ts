import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { type Identity, requireScope } from '@grapevine/shared/identity/identity.ts';
import {
  type ExecutionArgs,
  type ExecutionResult,
  GraphQLError,
  getOperationAST,
  getVariableValues,
  type OperationTypeNode,
} from 'graphql';
import { type GraphQLParams, isAsyncIterable, type Plugin } from 'graphql-yoga';
import { eventStream, notAcceptable } from './accepted-types.ts';
import { graphQLErrorOf } from './graphql-errors.ts';
import { costOf, type PlannedOperation, rootFieldsOf, rulesOf } from './operation-cost.ts';
import type { Transport } from './transport.ts';

export interface Cost {
  readonly total: number;
  readonly limit: number;
}

/** What the checks add to the context of a query or mutation that has passed them. */
export interface CheckedContext {
  readonly cost: Cost;
}

/**
 * Checks an operation before it is executed: the caller must have the scopes of all root fields, the cost must not
 * exceed `maxCost`, and the variables must be valid. If the operation is rejected, the response contains only this
 * error, so that it can have its own HTTP status.
 */
export function useOperationChecks(
  maxCost: number,
  metrics?: { countOperation(type: OperationTypeNode): void },
): Plugin<Transport & CheckedContext> {
  /** Returns the cost of an operation, or why it is rejected. */
  const check = (args: ExecutionArgs, { caller, reportCost }: Transport): number | GraphQLError => {
    const { schema, document, operationName, variableValues } = args;
    const operation = getOperationAST(document, operationName);
    if (operation == null) return new GraphQLError('Could not determine what operation to execute.');
    metrics?.countOperation(operation.operation);
    const planned = { schema, document, operation, variables: variableValues ?? {} };
    try {
      const cost = allowedCost(planned, caller.identity, maxCost);
      const invalid = firstInvalidVariable(planned);
      if (invalid !== undefined) return invalid;
      reportCost(cost);
      return cost;
    } catch (error) {
      if (error instanceof GrapevineError) return graphQLErrorOf(error);
      throw error;
    }
  };
  return {
    onExecute({ args, context, extendContext, setResultAndStopExecution }) {
      const checked = check(args, context);
      if (typeof checked !== 'number') return setResultAndStopExecution({ errors: [checked] });
      const cost = { total: checked, limit: maxCost };
      extendContext({ cost });
      return {
        onExecuteDone({ result, setResult }) {
          if (!isAsyncIterable(result)) setResult(withCost(result, context.params, cost));
        },
      };
    },
    onSubscribe({ args, context, setResultAndStopExecution }) {
      const checked = check(args, context);
      if (typeof checked !== 'number') setResultAndStopExecution({ errors: [checked] });
      else if (!context.hasStreams) {
        const accepted = context.request.headers.get('accept');
        const error = notAcceptable(`${eventStream}, in which subscriptions come`, accepted);
        setResultAndStopExecution({ errors: [graphQLErrorOf(error)] });
      }
    },
  };
}

/** Adds the cost to a result if the client asks for it with `{"cost": true}` in the request's `extensions`. */
export function withCost(result: ExecutionResult, { extensions }: GraphQLParams, cost: Cost): ExecutionResult {
  return extensions?.['cost'] === true ? { ...result, extensions: { cost } } : result;
}

/**
 * Returns the cost of an operation. Throws `FORBIDDEN` if the caller is missing a scope, and `QUERY_TOO_COMPLEX` above
 * `maxCost`.
 */
function allowedCost(planned: PlannedOperation, identity: Identity, maxCost: number): number {
  for (const field of rootFieldsOf(planned)) {
    const { scope } = rulesOf(field);
    if (scope !== undefined) requireScope(identity, ...(typeof scope === 'string' ? [scope] : scope));
  }
  const cost = costOf(planned);
  if (cost <= maxCost) return cost;
  throw new GrapevineError('QUERY_TOO_COMPLEX', `Expected a cost of at most ${maxCost}, found ${cost}.`);
}

/**
 * Executors report each unknown member of a variable with a copy of all its members, which takes quadratic time. This
 * function stops at the first error.
 */
function firstInvalidVariable({ schema, operation, variables }: PlannedOperation): GraphQLError | undefined {
  return getVariableValues(schema, operation.variableDefinitions ?? [], variables, { maxErrors: 1 }).errors?.[0];
}
