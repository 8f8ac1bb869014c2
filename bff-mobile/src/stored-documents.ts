import { readFileSync } from 'node:fs';
import { compiledIfBusy } from '@grapevine/shared/compiled-schema.ts';
import { buildSchema, Kind, type OperationDefinitionNode, parse, type SelectionSetNode, validate } from 'graphql';
import type { z } from 'zod';
import { type Context, resolvers } from './resolvers.ts';

/** A GraphQL operation that is part of the service: one root field, whose arguments are the variables of the same names. */
export interface StoredDocument<Result extends z.ZodType> {
  readonly field: keyof typeof resolvers;
  readonly selection: Selection;
  readonly result: Result;
}

/** The selected fields by name, each with the fields selected below it. */
type Selection = ReadonlyMap<string, Selection | undefined>;

const schema = buildSchema(read('schema.graphql'));

/** Loads `documents/<name>.graphql`. Throws if it does not match the schema. `result` is the schema of its `data`. */
export function storedDocument<Result extends z.ZodType>(name: string, result: Result): StoredDocument<Result> {
  const document = parse(read(`documents/${name}.graphql`));
  const [error] = validate(schema, document);
  if (error !== undefined) throw error;
  const [operation] = document.definitions as readonly OperationDefinitionNode[];
  const [[field, selection] = []] = selectionOf(operation?.selectionSet) ?? [];
  if (!isField(field) || selection === undefined) throw new RangeError(`${name}.graphql needs one root field.`);
  return { field, selection, result };
}

/**
 * Executes a stored document for one caller. Returns its data in the form of the REST API, which omits fields that are null in GraphQL. Throws
 * the errors of resolvers unchanged. Documents have only one possible plan, so they need no general executor: the resolver of the root
 * field returns everything that can be selected.
 */
export async function run<Result extends z.ZodType>(
  { field, selection, result }: StoredDocument<Result>,
  variables: Readonly<Record<string, unknown>>,
  context: Context,
): Promise<z.output<Result>> {
  // The routes pass the variables that the document declares.
  const found = await resolvers[field](variables as never, context);
  return compiledIfBusy(result).parse({ [field]: selected(found, selection) });
}

function isField(name: string | undefined): name is keyof typeof resolvers {
  return name !== undefined && Object.hasOwn(resolvers, name);
}

function selectionOf(set: SelectionSetNode | undefined): Selection | undefined {
  if (set === undefined) return undefined;
  const fields = set.selections.filter((selection) => selection.kind === Kind.FIELD);
  return new Map(fields.map(({ name, selectionSet }) => [name.value, selectionOf(selectionSet)]));
}

/** Returns the selected members of `value` that are not null. */
function selected(value: unknown, selection: Selection | undefined): unknown {
  if (selection === undefined || typeof value !== 'object' || value === null) return value ?? undefined;
  if (Array.isArray(value)) return value.map((item) => selected(item, selection));
  const members: Record<string, unknown> = {};
  for (const [name, below] of selection) {
    const member = selected((value as Readonly<Record<string, unknown>>)[name], below);
    if (member !== undefined) members[name] = member;
  }
  return members;
}

function read(path: string): string {
  return readFileSync(new URL(path, import.meta.url), 'utf8');
}
