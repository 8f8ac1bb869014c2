/** Executes valid documents with the data and errors of graphql-js, for schemas that pass `requirePlannable`. */
import {
  type ExecutionArgs,
  type ExecutionResult,
  GraphQLError,
  type GraphQLSchema,
  locatedError,
  type ValidatedExecutionArgs,
  validateExecutionArgs,
} from 'graphql';
import type { Plugin } from 'graphql-yoga';
import { FieldErrors } from './field-errors.ts';
import { Planner } from './planner.ts';
import { requirePlannable } from './require-plannable.ts';

/** Replaces Yoga's executor. Throws if the schema needs something that plans do not support. */
export function usePlannedExecution(schema: GraphQLSchema): Plugin {
  requirePlannable(schema);
  return { onExecute: ({ setExecuteFn }) => setExecuteFn(execute) };
}

export function execute(unchecked: ExecutionArgs): ExecutionResult | Promise<ExecutionResult> {
  const args = validateExecutionArgs(unchecked);
  return 'schema' in args ? executeValidated(args) : { errors: args };
}

/** For a subscription, `rootValue` is one of its events. */
export function executeValidated(args: ValidatedExecutionArgs): ExecutionResult | Promise<ExecutionResult> {
  const errors = new FieldErrors();
  const resultOf = (data: unknown): ExecutionResult =>
    (errors.list.length === 0 ? { data } : { errors: errors.list, data }) as ExecutionResult;
  const failure = (error: unknown): ExecutionResult => {
    errors.add(error instanceof GraphQLError ? error : locatedError(error, undefined), undefined);
    return resultOf(null);
  };
  try {
    const plan = new Planner(args, errors).operation();
    const data = plan(args.rootValue, undefined);
    return data instanceof Promise ? data.then(resultOf, failure) : resultOf(data);
  } catch (error) {
    return failure(error);
  }
}
