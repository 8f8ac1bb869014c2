import { type GraphQLSchema, isAbstractType, isIntrospectionType, isObjectType, isSpecifiedDirective } from 'graphql';

/** A resolver takes a source, arguments and a context. Its fourth parameter would be `info`. */
const resolverParameters = 3;

/**
 * Throws if a schema needs a feature of graphql-js that plans do not support. The error names every use of such a
 * feature.
 */
export function requirePlannable(schema: GraphQLSchema): void {
  const needs = [...unmetNeeds(schema)];
  if (needs.length > 0) throw new Error(`The GraphQL executor does not support ${needs.join(', ')}.`);
}

function* unmetNeeds(schema: GraphQLSchema): Generator<string> {
  for (const directive of schema.getDirectives()) {
    if (!isSpecifiedDirective(directive)) yield `the directive ${directive}`;
  }
  for (const type of Object.values(schema.getTypeMap())) {
    if (isAbstractType(type) && type.resolveType == null) yield `${type} without resolveType`;
    if (!isObjectType(type) || isIntrospectionType(type)) continue;
    if (type.isTypeOf != null) yield `isTypeOf of ${type}`;
    for (const { name, resolve } of Object.values(type.getFields())) {
      if ((resolve?.length ?? 0) > resolverParameters) yield `the parameter info of ${type}.${name}`;
    }
  }
}
