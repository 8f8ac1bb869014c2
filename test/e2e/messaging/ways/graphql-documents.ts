/** Finds the fields of a published GraphQL schema, and writes the document that calls one. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import {
  buildSchema,
  type GraphQLArgument,
  type GraphQLField,
  type GraphQLInputType,
  type GraphQLOutputType,
  getNamedType,
  getNullableType,
  isInputObjectType,
  isInterfaceType,
  isLeafType,
  isListType,
  isNonNullType,
  isObjectType,
} from 'graphql';
import { root } from '../../../../tools/runner/test-files.ts';
import type { Values } from './way.ts';

type Field = GraphQLField<unknown, unknown>;

export interface FieldPath {
  /** `query`, `mutation` or `subscription`. */
  readonly kind: string;
  /** The fields that lead to `field`, beginning with a root field. Empty if `field` is a root field. */
  readonly parents: readonly Field[];
  readonly field: Field;
}

export interface Params {
  readonly query: string;
  readonly variables: Values;
}

/** A selection includes these object fields, because they lead to the items of a list or to an event. */
const followed: ReadonlySet<string> = new Set([
  'edges',
  'node',
  'nodes',
  'items',
  'message',
  'messages',
  'reasons',
  'refused',
  'last',
  'results',
  'error',
]);

export function rootFieldsIn(file: string): FieldPath[] {
  const schema = buildSchema(readFileSync(join(root, file), 'utf8'));
  return [schema.getQueryType(), schema.getMutationType(), schema.getSubscriptionType()].flatMap((type) =>
    Object.values(type?.getFields() ?? {}).map((field) => ({ kind: String(type).toLowerCase(), parents: [], field })),
  );
}

/** Returns the fields that have arguments, and lie below a root field of queries. */
export function nestedFieldsIn(file: string): FieldPath[] {
  return rootFieldsIn(file)
    .filter(({ kind }) => kind === 'query')
    .flatMap(pathsBelow)
    .filter(({ field }) => field.args.length > 0);
}

/** A path ends where it reaches a type for the second time. */
function pathsBelow({ kind, parents, field }: FieldPath): FieldPath[] {
  const type = getNamedType(field.type);
  if (!isObjectType(type) || parents.some((parent) => getNamedType(parent.type) === type)) return [];
  const children = Object.values(type.getFields()).map((one) => ({ kind, parents: [...parents, field], field: one }));
  return [...children, ...children.flatMap(pathsBelow)];
}

/** Such as `topic.messages`. */
export function nameOf({ parents, field }: FieldPath): string {
  return [...parents, field].map(({ name }) => name).join('.');
}

/** Arguments of the same name share one variable, and are listed once. */
export function argumentsAlong({ parents, field }: FieldPath): GraphQLArgument[] {
  const all = [...parents, field].flatMap(({ args }) => args);
  return [...new Map(all.map((arg) => [arg.name, arg])).values()];
}

/** `values.aliases` says how often the document repeats its root field. */
export function paramsOf(path: FieldPath, values: Values): Params {
  const isGiven = (arg: GraphQLArgument): boolean => isNonNullType(arg.type) || arg.name in values;
  const list = (items: readonly string[]): string => (items.length === 0 ? '' : `(${items.join(', ')})`);
  const call = ({ name, args }: Field): string =>
    name + list(args.filter(isGiven).map((arg) => `${arg.name}: $${arg.name}`));
  const selection = path.parents.reduceRight(
    (inner, parent) => `${call(parent)} { ${inner} }`,
    `${call(path.field)} ${selectionOf(path.field.type)}`,
  );
  const repeats = Array.from({ length: Number(values['aliases'] ?? 1) - 1 }, (_, i) => `alias${i}: ${selection}`);
  const given = argumentsAlong(path).filter(isGiven);
  const declared = list(given.map((arg) => `$${arg.name}: ${arg.type}`));
  const variables = Object.fromEntries(given.map((arg) => [arg.name, inputOf(arg.name, arg.type, values)]));
  return { query: `${path.kind} ${declared} { ${[selection, ...repeats].join(' ')} }`, variables };
}

function inputOf(name: string, wrapped: GraphQLInputType, values: Values): unknown {
  const type = getNullableType(wrapped);
  if (isListType(type)) return [inputOf(name, type.ofType, values)].flat();
  if (!isInputObjectType(type) || name in values) return values[name];
  const fields = Object.values(type.getFields());
  return Object.fromEntries(fields.map((field) => [field.name, inputOf(field.name, field.type, values)]));
}

function selectionOf(wrapped: GraphQLOutputType, above: readonly unknown[] = []): string {
  const type = getNamedType(wrapped);
  if (isLeafType(type) || !('getFields' in type)) return '';
  if (isInterfaceType(type)) return '{ ... on Message { body } }';
  // The messages of each topic in a list would cost too much.
  const fields = Object.values(type.getFields()).filter(
    (field) =>
      isLeafType(getNamedType(field.type)) ||
      (followed.has(field.name) && (field.args.length === 0 || above.length === 0)),
  );
  return `{ __typename ${fields.map((field) => `${field.name} ${selectionOf(field.type, [...above, type])}`).join(' ')} }`;
}
