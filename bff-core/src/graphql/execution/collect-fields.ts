import {
  type FieldNode,
  GraphQLIncludeDirective,
  type GraphQLObjectType,
  GraphQLSkipDirective,
  getDirectiveValues,
  isAbstractType,
  Kind,
  type NamedTypeNode,
  type SelectionNode,
  type SelectionSetNode,
  type ValidatedExecutionArgs,
} from 'graphql';

/** The field nodes of a document that select the same member of a result. */
export type FieldNodes = [FieldNode, ...FieldNode[]];

/** An operation, a fragment or a field. */
export interface Selecting {
  readonly selectionSet?: SelectionSetNode | undefined;
}

/**
 * Returns the fields that `parents` select of an object, by their keys in the result (GraphQL specification, section
 * 6.3.2). graphql-js has this function too, but does not publish it.
 */
export function collectFields(
  args: ValidatedExecutionArgs,
  type: GraphQLObjectType,
  parents: readonly Selecting[],
): Map<string, FieldNodes> {
  const fields = new Map<string, FieldNodes>();
  const spreadFragments = new Set<string>();
  const collect = ({ selectionSet }: Selecting): void => {
    for (const selection of selectionSet?.selections ?? []) {
      if (isLeftOut(args, selection)) continue;
      if (selection.kind === Kind.FIELD) {
        const key = (selection.alias ?? selection.name).value;
        const earlier = fields.get(key);
        if (earlier === undefined) fields.set(key, [selection]);
        else earlier.push(selection);
      } else if (selection.kind === Kind.INLINE_FRAGMENT) {
        if (appliesTo(args, type, selection.typeCondition)) collect(selection);
      } else if (!spreadFragments.has(selection.name.value)) {
        spreadFragments.add(selection.name.value);
        const fragment = args.fragmentDefinitions[selection.name.value];
        if (fragment !== undefined && appliesTo(args, type, fragment.typeCondition)) collect(fragment);
      }
    }
  };
  for (const parent of parents) collect(parent);
  return fields;
}

function isLeftOut({ variableValues }: ValidatedExecutionArgs, selection: SelectionNode): boolean {
  return (
    getDirectiveValues(GraphQLSkipDirective, selection, variableValues)?.['if'] === true ||
    getDirectiveValues(GraphQLIncludeDirective, selection, variableValues)?.['if'] === false
  );
}

function appliesTo({ schema }: ValidatedExecutionArgs, type: GraphQLObjectType, condition?: NamedTypeNode): boolean {
  if (condition === undefined) return true;
  const named = schema.getType(condition.name.value);
  return named === type || (isAbstractType(named) && schema.isSubType(named, type));
}
