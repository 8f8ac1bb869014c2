import { expandedFieldsOf } from '@grapevine/shared/bff/graphql/document-limits.ts';
import {
  type ArgumentNode,
  type DocumentNode,
  type ExecutionArgs,
  type ExecutionResult,
  execute,
  GraphQLError,
  getNamedType,
  getOperationAST,
  Kind,
  type ObjectFieldNode,
  type OperationDefinitionNode,
  TypeInfo,
  visit,
  visitWithTypeInfo,
} from 'graphql';
import { type CompiledQuery, compileQuery, isCompiledQuery } from 'graphql-jit';
import type { Plugin } from 'graphql-yoga';
import { LRUCache } from 'lru-cache';

/**
 * Executions after which an operation is compiled. Compiling takes as long as tens of executions, so it is not worth it
 * for rare ones.
 */
const worthCompiling = 3;

/** Operations whose code is kept, mostly below 300 KB each. An application has tens; a document can have hundreds. */
const maxCompiled = 200;
/** An operation that has lost its code needs this many times as many executions, so that compiling stays rare. */
const recompileFactor = 10;

/**
 * Fields of the largest operation to compile. The compiler expands every spread of a fragment, so a short document
 * could take exponential time. The cost does not limit that, because `__typename` has none.
 */
const maxFields = 200;
/** Variables of the largest operation to compile. One of an input type takes more than 10 KB of code. */
const maxVariables = 32;
/** The code repeats an alias several times for each field below it, and a variable for each of its members. */
const maxNameLength = 100;

/**
 * Texts that may become part of compiled code. The compiler replaces its placeholders, which begin with `__MAGIC_`,
 * also in the texts of a document, and runs the rest of such a text as JavaScript.
 */
const plainText = /^[a-zA-Z0-9 ./:*-]*$/;

type Run = CompiledQuery['query'];

/** Executes queries and mutations by graphql-js, and compiles frequent ones to JavaScript, with the same results. */
export function useCompiledQueries(): Plugin {
  const counts = new WeakMap<OperationDefinitionNode, { executions: number; needed: number }>();
  const runs = new LRUCache<OperationDefinitionNode, Run>({ max: maxCompiled });
  const compiledFor = (args: ExecutionArgs): Run | undefined => {
    const operation = getOperationAST(args.document, args.operationName);
    if (operation == null) return undefined;
    const known = runs.get(operation);
    if (known !== undefined) return known;
    const count = counts.getOrInsert(operation, { executions: 0, needed: worthCompiling });
    if (++count.executions < count.needed) return undefined;
    count.needed *= recompileFactor;
    const run = compile(args, operation);
    if (run !== undefined) runs.set(operation, run);
    return run;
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
function compile(args: ExecutionArgs, operation: OperationDefinitionNode): Run | undefined {
  const { schema, document, operationName } = args;
  if (!compilesCheaply(document, operation) || !compilesFaithfully(args, operation)) return undefined;
  const compiled = compileQuery(schema, document, operationName ?? undefined, { disablingCapturingStackErrors: true });
  return isCompiledQuery(compiled) ? compiled.query : undefined;
}

/** Whether the compiler needs little time and memory for an operation. */
function compilesCheaply(document: DocumentNode, operation: OperationDefinitionNode): boolean {
  // Only long documents have no locations. The code repeats their texts with each use of a fragment.
  if (document.loc === undefined || (operation.variableDefinitions?.length ?? 0) > maxVariables) return false;
  let isCheap = expandedFieldsOf(document)(operation.selectionSet) <= maxFields;
  visit(document, {
    Name({ value }) {
      if (value.length > maxNameLength) isCheap = false;
    },
    // Spreads that end in an empty selection add no fields, however many they are.
    SelectionSet({ selections }) {
      if (selections.length === 0) isCheap = false;
    },
  });
  return isCheap;
}

/** Whether an operation has nothing that graphql-jit executes differently from graphql-js. */
function compilesFaithfully({ schema, document }: ExecutionArgs, operation: OperationDefinitionNode): boolean {
  const [first, ...others] = operation.selectionSet.selections;
  // It executes the further fields of a mutation after one has failed, although the client gets none of their results.
  if (operation.operation === 'mutation' && (first?.kind !== Kind.FIELD || others.length > 0)) return false;
  let isFaithful = true;
  const types = new TypeInfo(schema);
  // In a literal of JSON, it drops variables and members with the name `__proto__`. A bare name there is a text that
  // can be a placeholder.
  const checkValue = ({ value }: ArgumentNode | ObjectFieldNode): void => {
    if (value.kind !== Kind.VARIABLE && getNamedType(types.getInputType())?.name === 'JSON') isFaithful = false;
  };
  const checks = visitWithTypeInfo(types, {
    Argument: checkValue,
    ObjectField: checkValue,
    StringValue({ value }) {
      if (!plainText.test(value)) isFaithful = false;
    },
    // It handles `@skip` and `@include` differently if a fragment is spread several times.
    Directive() {
      isFaithful = false;
    },
    // It ignores the defaults of required variables, turns those of times into text, and reads inherited members.
    VariableDefinition({ variable, defaultValue }) {
      if (defaultValue !== undefined || variable.name.value in Object.prototype) isFaithful = false;
    },
  });
  visit(document, checks);
  return isFaithful;
}

/** Converts errors of the compiler, which lose their locations when copied, to the form of the executor's. */
function placed({ message, path, originalError, locations = [] }: GraphQLError, { loc }: DocumentNode): GraphQLError {
  const text = loc?.source.body ?? '';
  const lines = [0, ...text.matchAll(/\r\n|[\n\r]/g).map((end) => end.index + end[0].length)];
  const positions = locations.map(({ line, column }) => (lines[line - 1] ?? 0) + column - 1);
  return new GraphQLError(message, { source: loc?.source, positions, path, originalError });
}
