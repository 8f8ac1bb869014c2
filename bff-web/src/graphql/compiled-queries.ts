import { directivesOf } from '@grapevine/shared/bff/graphql/document-limits.ts';
import {
  type DocumentNode,
  type ExecutionArgs,
  type ExecutionResult,
  execute,
  GraphQLError,
  getOperationAST,
  type OperationDefinitionNode,
} from 'graphql';
import { type CompiledQuery, compileQuery, isCompiledQuery } from 'graphql-jit';
import type { Plugin } from 'graphql-yoga';

/**
 * Executions after which an operation is compiled. Compiling takes as long as tens of executions, so it is not worth it
 * for rare ones.
 */
const worthCompiling = 3;

type Run = CompiledQuery['query'];

/**
 * Executes queries and mutations by graphql-js, and compiles frequent ones to JavaScript, with the same results.
 * Compiled code is removed together with its document in Yoga's cache.
 */
export function useCompiledQueries(): Plugin {
  const known = new WeakMap<OperationDefinitionNode, { executions: number; run?: Run | undefined }>();
  const compiledFor = (args: ExecutionArgs): Run | undefined => {
    const operation = getOperationAST(args.document, args.operationName);
    if (operation == null) return undefined;
    const entry = known.getOrInsert(operation, { executions: 0 });
    if (++entry.executions === worthCompiling) entry.run = compile(args);
    return entry.run;
  };
  const executeOperation = async (args: ExecutionArgs): Promise<ExecutionResult> => {
    const run = compiledFor(args);
    if (run === undefined) return execute(args);
    const result = await run(args.rootValue, args.contextValue, args.variableValues);
    if (result.errors === undefined) return result;
    return { ...result, errors: result.errors.map((error) => placed(error, args.document)) };
  };
  return { onExecute: ({ setExecuteFn }) => setExecuteFn(executeOperation) };
}

/** Returns undefined for an operation that has to stay with graphql-js. */
function compile({ schema, document, operationName }: ExecutionArgs): Run | undefined {
  // The compiler handles `@skip` and `@include` differently if a fragment is spread several times.
  if (directivesOf(document) > 0) return undefined;
  const compiled = compileQuery(schema, document, operationName ?? undefined, { disablingCapturingStackErrors: true });
  return isCompiledQuery(compiled) ? compiled.query : undefined;
}

/** Converts errors of the compiler, which lose their locations when copied, to the form of the executor's. */
function placed({ message, path, originalError, locations = [] }: GraphQLError, { loc }: DocumentNode): GraphQLError {
  const text = loc?.source.body ?? '';
  const lines = [0, ...text.matchAll(/\r\n|[\n\r]/g).map((end) => end.index + end[0].length)];
  const positions = locations.map(({ line, column }) => (lines[line - 1] ?? 0) + column - 1);
  return new GraphQLError(message, { source: loc?.source, positions, path, originalError });
}
