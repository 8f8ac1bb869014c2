import { limits } from '@grapevine/shared/contracts/limits.ts';
import {
  type DocumentNode,
  type FieldNode,
  type GraphQLCompositeType,
  type GraphQLField,
  type GraphQLSchema,
  getNamedType,
  isCompositeType,
  Kind,
  type OperationDefinitionNode,
  type SelectionSetNode,
  TypeInfo,
  type ValueNode,
  visit,
  visitWithTypeInfo,
} from 'graphql';
import { fragmentsOf } from './document-limits.ts';
import type { FieldRules } from './field-rules.ts';

/** One operation of a validated document, with its variables. */
export interface PlannedOperation {
  readonly schema: GraphQLSchema;
  readonly document: DocumentNode;
  readonly operation: OperationDefinitionNode;
  readonly variables: Readonly<Record<string, unknown>>;
}

/** The cost of an operation, with the values of the variables on which it depends. */
interface KnownCost {
  readonly cost: number;
  readonly sizes: ReadonlyMap<string, number | null | undefined>;
}

/** The last computed cost of each operation, because clients mostly request pages of the same size again. */
const knownCosts = new WeakMap<OperationDefinitionNode, KnownCost>();
const knownRootFields = new WeakMap<OperationDefinitionNode, readonly GraphQLField<unknown, unknown>[]>();

/**
 * Computes the cost of an operation. Every field costs 1 or the value in its rules, and fields below a page count once
 * per requested item. This limits the work for one request.
 */
export function costOf(planned: PlannedOperation): number {
  const { operation, variables } = planned;
  const before = knownCosts.get(operation);
  if (before?.sizes.entries().every(([name, value]) => sizeIn(variables[name]) === value)) return before.cost;
  const sizes = new Map<string, number | null | undefined>();
  const cost = countCost(planned, (name) => {
    sizes.set(name, sizeIn(variables[name]));
    return sizes.get(name);
  });
  knownCosts.set(operation, { cost, sizes });
  return cost;
}

/**
 * Returns the size that a variable's value stands for: a number itself, or the length of a list. GraphQL treats a
 * single object as a list of one. A string is not a size, and must not be kept in `knownCosts`.
 */
function sizeIn(value: unknown): number | null | undefined {
  if (value === null || typeof value === 'number') return value;
  return typeof value === 'object' ? [value].flat().length : undefined;
}

function sizeOfLiteral(value: ValueNode | undefined): number | undefined {
  if (value?.kind === Kind.LIST) return value.values.length;
  if (value?.kind === Kind.OBJECT) return 1;
  return value?.kind === Kind.INT ? Number(value.value) : undefined;
}

/** `variable` returns the size in a variable, and records that the cost depends on it. */
function countCost(planned: PlannedOperation, variable: (name: string) => number | null | undefined): number {
  const sizeOfVariable = (name: string): number | undefined => {
    const given = variable(name);
    // The default of a variable does not replace null.
    return given === null ? undefined : (given ?? defaultOf(name, planned.operation));
  };
  const costOfOperation = summed(planned.schema, planned.document, ({ node, field }, below) => {
    const { cost = 1, itemCost = 0, argumentCosts = {} } = rulesOf(field);
    const given = node.arguments?.map(({ name }) => argumentCosts[name.value] ?? 0) ?? [];
    const own = given.reduce((sum, more) => sum + more, cost);
    return below === undefined ? own : own + itemsOf(node, field, sizeOfVariable) * (itemCost + below);
  });
  return costOfOperation(planned.operation);
}

/**
 * Returns how often any operation of a document can resolve fields with arguments below its root, whatever its
 * variables. Each of these fields reads from the cluster, like the page of messages of each topic in a list.
 */
export function nestedReadsOf(schema: GraphQLSchema, document: DocumentNode): number {
  const roots = new Set<unknown>([schema.getQueryType(), schema.getMutationType(), schema.getSubscriptionType()]);
  const readsOfOperation = summed(schema, document, ({ node, field, parent }, below = 0) => {
    const own = field.args.length > 0 && !roots.has(parent) ? 1 : 0;
    return own + itemsOf(node, field, () => limits.pageSize) * below;
  });
  const operations = document.definitions.filter((node) => node.kind === Kind.OPERATION_DEFINITION);
  return operations.reduce((most, operation) => Math.max(most, readsOfOperation(operation)), 0);
}

interface SelectedField {
  readonly node: FieldNode;
  readonly field: GraphQLField<unknown, unknown>;
  readonly parent: GraphQLCompositeType;
}

/**
 * Returns a function that adds up a measure of the fields of an operation. `below` is the sum for the children of a
 * field, and undefined for a leaf. Each fragment is measured once.
 */
function summed(
  schema: GraphQLSchema,
  document: DocumentNode,
  measure: (selected: SelectedField, below: number | undefined) => number,
): (operation: OperationDefinitionNode) => number {
  const fragments = fragmentsOf(document);
  const known = new Map<string, number>();
  const sumOfSet = (set: SelectionSetNode, type: GraphQLCompositeType): number =>
    set.selections.reduce((sum, selection) => {
      if (selection.kind === Kind.FRAGMENT_SPREAD) return sum + sumOfFragment(selection.name.value);
      if (selection.kind === Kind.FIELD) return sum + sumOfField(selection, type);
      const inner = selection.typeCondition && schema.getType(selection.typeCondition.name.value);
      return sum + sumOfSet(selection.selectionSet, isCompositeType(inner) ? inner : type);
    }, 0);
  const sumOfFragment = (name: string): number => {
    const fragment = fragments.get(name);
    if (fragment === undefined) return 0;
    const type = schema.getType(fragment.typeCondition.name.value);
    const sum = known.get(name) ?? (isCompositeType(type) ? sumOfSet(fragment.selectionSet, type) : 0);
    known.set(name, sum);
    return sum;
  };
  const sumOfField = (node: FieldNode, parent: GraphQLCompositeType): number => {
    const field = schema.getField(parent, node.name.value);
    // Fields of introspection; `limitRules` limits their number.
    if (field === undefined || node.name.value.startsWith('__')) return 0;
    const type = getNamedType(field.type);
    const hasChildren = node.selectionSet !== undefined && isCompositeType(type);
    return measure({ node, field, parent }, hasChildren ? sumOfSet(node.selectionSet, type) : undefined);
  };
  return ({ operation, selectionSet }) => {
    const root = schema.getRootType(operation);
    return root == null ? 0 : sumOfSet(selectionSet, root);
  };
}

/** Returns the root fields of an operation, including the root fields in fragments. */
export function rootFieldsOf(planned: PlannedOperation): readonly GraphQLField<unknown, unknown>[] {
  return knownRootFields.getOrInsertComputed(planned.operation, () => collectRootFields(planned));
}

function collectRootFields(planned: PlannedOperation): readonly GraphQLField<unknown, unknown>[] {
  const type = planned.schema.getRootType(planned.operation.operation);
  const fragments = fragmentsOf(planned.document);
  const names = new Set<string>();
  const seen = new Set<string>();
  const collect = (set: SelectionSetNode): void => {
    for (const selection of set.selections) {
      if (selection.kind === Kind.FIELD) names.add(selection.name.value);
      if (selection.kind === Kind.INLINE_FRAGMENT) collect(selection.selectionSet);
      if (selection.kind === Kind.FRAGMENT_SPREAD && !seen.has(selection.name.value)) {
        seen.add(selection.name.value);
        const fragment = fragments.get(selection.name.value);
        if (fragment !== undefined) collect(fragment.selectionSet);
      }
    }
  };
  collect(planned.operation.selectionSet);
  return [...names].flatMap((name) => type?.getFields()[name] ?? []);
}

/**
 * Whether the responses to this document depend only on the topics whose pages they read. Such a response can be cached
 * until one of these topics changes.
 */
export function standsWithTopics(schema: GraphQLSchema, document: DocumentNode): boolean {
  let stands = true;
  const types = new TypeInfo(schema);
  const look = visitWithTypeInfo(types, {
    Field() {
      const field = types.getFieldDef();
      const isRoot = types.getParentType() === schema.getQueryType();
      if (field == null || field.name === '__typename') return;
      if (!(rulesOf(field).standsWithTopics ?? !isRoot)) stands = false;
    },
  });
  visit(document, look);
  return stands;
}

export function rulesOf(field: GraphQLField<unknown, unknown>): FieldRules {
  return field.extensions as FieldRules;
}

/** Returns the multiplier for the children of a field: the requested page size, or the value in the field's rules. */
function itemsOf(
  node: FieldNode,
  field: GraphQLField<unknown, unknown>,
  sizeOfVariable: (name: string) => number | undefined,
): number {
  const { items = 1, sizeArgument = 'first' } = rulesOf(field);
  if (!field.args.some(({ name }) => name === sizeArgument)) return items;
  const sizeOf = (argument: string): number | undefined => {
    const value = node.arguments?.find(({ name }) => name.value === argument)?.value;
    return value?.kind === Kind.VARIABLE ? sizeOfVariable(value.name.value) : sizeOfLiteral(value);
  };
  // The field itself rejects sizes out of range, with a better message.
  return Math.min(Math.max(sizeOf(sizeArgument) ?? sizeOf('last') ?? limits.defaultPageSize, 1), limits.pageSize);
}

function defaultOf(variable: string, { variableDefinitions = [] }: OperationDefinitionNode): number | undefined {
  const declared = variableDefinitions.find((definition) => definition.variable.name.value === variable);
  return sizeOfLiteral(declared?.defaultValue);
}
