import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requireScope } from '@grapevine/shared/identity/identity.ts';
import { type ExecutionArgs, type GraphQLError, getOperationAST, getVariableValues } from 'graphql';
import { isAsyncIterable, type Plugin } from 'graphql-yoga';
import { noStreamFor } from './accepted-types.ts';
import type { GraphContext } from './graph-context.ts';
import { graphQLErrorOf } from './graphql-errors.ts';
import { costOf, type PlannedOperation, rootFieldsOf, rulesOf } from './operation-cost.ts';

export type OperationKind = 'query' | 'mutation' | 'subscription';

export interface OperationChecks {
  readonly maxCost: number;
  /** Called for every operation before it is checked, for metrics. */
  readonly onOperation: (kind: OperationKind) => void;
}

/**
 * Checks an operation before it is executed: the caller must have the scopes of all root fields, and the cost must not exceed `maxCost`, and the
 * variables must be valid. Reports the cost, also to clients that request it with `{"cost": true}` in the request's `extensions`. If the operation is rejected, the
 * response contains only this error, so that it can have its own HTTP status.
 */
export function checkOperations(checks: OperationChecks): Plugin<GraphContext> {
  return {
    onExecute({ args, context, setResultAndStopExecution }) {
      let cost: number | undefined;
      const reportCost = (found: number): void => {
        cost = found;
        context.reportCost(found);
      };
      const refusal = refusalOf(args, { ...context, reportCost }, checks);
      if (refusal !== undefined) setResultAndStopExecution({ errors: [refusal] });
      if (cost === undefined || context.params.extensions?.['cost'] !== true) return undefined;
      const extensions = { cost: { total: cost, limit: checks.maxCost } };
      return {
        onExecuteDone({ result, setResult }) {
          if (!isAsyncIterable(result)) setResult({ ...result, extensions });
        },
      };
    },
    onSubscribe({ args, context, setResultAndStopExecution }) {
      const noStream = noStreamFor(context.request.headers.get('accept'));
      const refusal = refusalOf(args, context, checks) ?? (noStream && graphQLErrorOf(noStream));
      if (refusal !== undefined) setResultAndStopExecution({ errors: [refusal] });
    },
  };
}

/** The parts of a context on which these checks depend. */
interface CheckedContext extends Pick<GraphContext, 'reportCost'> {
  readonly caller: Pick<GraphContext['caller'], 'identity'>;
}

/** Returns why the operation is rejected; `undefined` if it is allowed. */
export function refusalOf(
  args: Omit<ExecutionArgs, 'contextValue'>,
  context: CheckedContext,
  { onOperation, maxCost }: OperationChecks,
): GraphQLError | undefined {
  const operation = getOperationAST(args.document, args.operationName);
  // Without an operation, the executor returns the error.
  if (operation == null) return undefined;
  onOperation(operation.operation);
  const { schema, document, variableValues } = args;
  const planned = { schema, document, operation, variables: variableValues ?? {} };
  const refusal = refuse(planned, context, maxCost);
  return refusal === undefined ? firstInvalidVariable(planned) : graphQLErrorOf(refusal);
}

/** Executors report each unknown member of a variable with a copy of all its members, which takes quadratic time. This stops at the first. */
function firstInvalidVariable({ schema, operation, variables }: PlannedOperation): GraphQLError | undefined {
  return getVariableValues(schema, operation.variableDefinitions ?? [], variables, { maxErrors: 1 }).errors?.[0];
}

function refuse(
  planned: PlannedOperation,
  { caller, reportCost }: CheckedContext,
  maxCost: number,
): GrapevineError | undefined {
  try {
    for (const field of rootFieldsOf(planned)) {
      const { scope } = rulesOf(field);
      if (scope !== undefined) requireScope(caller.identity, ...[scope].flat());
    }
  } catch (error) {
    if (error instanceof GrapevineError) return error;
    throw error;
  }
  const cost = costOf(planned);
  if (cost <= maxCost) {
    reportCost(cost);
    return undefined;
  }
  return new GrapevineError('QUERY_TOO_COMPLEX', `Expected a cost of at most ${maxCost}, found ${cost}.`);
}
