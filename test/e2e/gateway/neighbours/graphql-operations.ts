import {
  type GraphQLArgument,
  type GraphQLInputField,
  type GraphQLInputType,
  getNullableType,
  isEnumType,
  isInputObjectType,
  isListType,
  isNonNullType,
} from 'graphql';
import { argumentsAlong, nameOf, nestedFieldsIn, rootFieldsIn } from '../../messaging/ways/graphql-documents.ts';
import type { Api } from '../../messaging/ways/way.ts';
import { earlyDate, type Field, type Operation, type Shape } from './operation.ts';

/** All other scalars take a text. */
const scalars: Readonly<Record<string, Shape>> = {
  Int: { type: 'number' },
  Float: { type: 'number' },
  Boolean: { type: 'flag' },
  DateTime: earlyDate,
};

/** Returns the queries, mutations and subscriptions of the schema in `file`, and its nested fields with arguments. */
export function graphqlOperations(api: Api, file: string): Operation[] {
  return [...rootFieldsIn(file), ...nestedFieldsIn(file)].map((path) => ({
    api,
    entry: nameOf(path),
    isStream: path.kind === 'subscription',
    takesAliases: path.kind === 'query',
    fields: argumentsAlong(path).map(path.parents.length === 0 ? fieldOf : nestedFieldOf),
  }));
}

/** Nested pages of the default size exceed the cost limit of a query, so calls have to give the size. */
function nestedFieldOf(argument: GraphQLArgument): Field {
  const field = fieldOf(argument);
  return field.name === 'first' ? { ...field, isRequired: true } : field;
}

function fieldOf({ name, type, defaultValue }: GraphQLArgument | GraphQLInputField): Field {
  // The schema calls headers `JSON`, like the values that may be a text.
  const shape: Shape = name === 'headers' ? { type: 'map', item: { type: 'text' } } : shapeOf(type);
  return { name, shape, isRequired: isNonNullType(type) && defaultValue === undefined };
}

function shapeOf(wrapped: GraphQLInputType): Shape {
  const type = getNullableType(wrapped);
  if (isListType(type)) return { type: 'list', item: shapeOf(type.ofType) };
  if (isInputObjectType(type)) return { type: 'object', fields: Object.values(type.getFields()).map(fieldOf) };
  if (isEnumType(type)) return { type: 'fixed', value: type.getValues()[0]?.name };
  return scalars[String(type)] ?? { type: 'text' };
}
