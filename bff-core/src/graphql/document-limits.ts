import type { BffWebConfig } from '@grapevine/shared/config/schema.ts';
import {
  type ASTVisitor,
  type DocumentNode,
  type FieldNode,
  type FragmentDefinitionNode,
  GraphQLError,
  Kind,
  type NameNode,
  NoSchemaIntrospectionCustomRule,
  type SelectionSetNode,
  type ValidationContext,
  type ValidationRule,
  visit,
} from 'graphql';

export type DocumentLimits = Pick<BffWebConfig, 'mode' | 'maxDepth' | 'maxAliases' | 'maxTokens'>;

/**
 * Root fields of one document. Each root field causes at least one call to the cluster, and the calls run concurrently.
 */
const maxRootFields = 30;

/** Directives of one document. Clients need few, and each directive costs time whenever its field is executed. */
const maxDirectives = 50;

/**
 * Fields of introspection in one operation, with its fragments expanded. The cost limit does not count these fields,
 * and aliases in fragments would multiply them without limit. The usual query of tools has about 220.
 */
const maxIntrospectionFields = 2_000;

/**
 * Validation rules that limit the size of a document. Its cost depends on variables and is checked before execution.
 */
export function limitRules(limits: DocumentLimits): readonly ValidationRule[] {
  const rules: ValidationRule[] = [
    noPrototypeNames,
    atMost('levels', limits.maxDepth, depthOf),
    atMost('aliases', limits.maxAliases, aliasesOf),
    atMost('directives', maxDirectives, directivesOf),
    atMost('root fields', maxRootFields, rootFieldsOf),
    atMost('fields of introspection', maxIntrospectionFields, introspectionFieldsOf),
  ];
  if (limits.mode === 'production') rules.push(NoSchemaIntrospectionCustomRule);
  return rules;
}

/**
 * A validation rule that rejects aliases and variables with the name `__proto__`. Results and variables are objects, in
 * which this name sets the prototype, so executors would lose the value. GraphQL reserves names with two leading
 * underscores anyway.
 */
function noPrototypeNames(context: ValidationContext): ASTVisitor {
  const check = (name: NameNode | undefined): void => {
    if (name?.value !== '__proto__') return;
    context.reportError(new GraphQLError('Expected another name than __proto__.', { nodes: name }));
  };
  return {
    Field: ({ alias }) => check(alias),
    VariableDefinition: ({ variable }) => check(variable.name),
  };
}

function atMost(what: string, limit: number, measure: (document: DocumentNode) => number): ValidationRule {
  return (context) => ({
    Document(document) {
      const found = measure(document);
      if (found > limit) context.reportError(tooComplex(`${limit} ${what}, found ${found}`));
    },
  });
}

export function tooComplex(limit: string): GraphQLError {
  return new GraphQLError(`Expected at most ${limit}.`, { extensions: { code: 'QUERY_TOO_COMPLEX' } });
}

/**
 * Nesting depth of fields. Introspection does not count: it has a separate limit, and tools use deep introspection
 * queries.
 */
function depthOf(document: DocumentNode): number {
  const depth = folded(document, (field, below) => (isIntrospection(field) ? 0 : 1 + below), Math.max);
  return operationsOf(document).reduce((deepest, set) => Math.max(deepest, depth(set)), 0);
}

/** Returns the largest number of root fields of any operation, including the root fields in fragments. */
function rootFieldsOf(document: DocumentNode): number {
  const count = folded(document, () => 1, add);
  return operationsOf(document).reduce((most, set) => Math.max(most, count(set)), 0);
}

/** Returns the largest number of fields of introspection in any operation. */
export function introspectionFieldsOf(document: DocumentNode): number {
  const expanded = expandedFieldsOf(document);
  const fieldsBelow = (field: FieldNode): number =>
    isIntrospection(field) && field.selectionSet !== undefined ? expanded(field.selectionSet) : 0;
  // Only the root has fields of introspection with selections.
  const count = folded(document, fieldsBelow, add);
  return operationsOf(document).reduce((most, set) => Math.max(most, count(set)), 0);
}

/** Returns a function that counts the fields at all levels of a selection set, with each spread of a fragment. */
function expandedFieldsOf(document: DocumentNode): (set: SelectionSetNode) => number {
  return folded(document, (_field, below) => 1 + below, add);
}

function isIntrospection({ name }: FieldNode): boolean {
  return name.value.startsWith('__');
}

function add(a: number, b: number): number {
  return a + b;
}

function aliasesOf(document: DocumentNode): number {
  let aliases = 0;
  visit(document, {
    Field({ alias }) {
      if (alias !== undefined) aliases++;
    },
  });
  return aliases;
}

function directivesOf(document: DocumentNode): number {
  let directives = 0;
  visit(document, {
    Directive() {
      directives++;
    },
  });
  return directives;
}

/**
 * Computes a number for a selection set. `field` combines a field with the value of its children, and `join`
 * combines siblings. Each fragment is computed only once; otherwise, fragments that spread each other twice would take
 * exponential time. Cycles count as 0, because another rule rejects them.
 */
function folded(
  document: DocumentNode,
  field: (node: FieldNode, below: number) => number,
  join: (a: number, b: number) => number,
): (set: SelectionSetNode) => number {
  const fragments = fragmentsOf(document);
  const known = new Map<string, number>();
  const fold = (set: SelectionSetNode): number =>
    set.selections.reduce((sum, selection) => {
      if (selection.kind === Kind.FRAGMENT_SPREAD) return join(sum, foldFragment(selection.name.value));
      if (selection.kind === Kind.INLINE_FRAGMENT) return join(sum, fold(selection.selectionSet));
      const below = selection.selectionSet === undefined ? 0 : fold(selection.selectionSet);
      return join(sum, field(selection, below));
    }, 0);
  const foldFragment = (name: string): number => {
    const before = known.get(name);
    if (before !== undefined) return before;
    known.set(name, 0);
    const fragment = fragments.get(name);
    const value = fragment === undefined ? 0 : fold(fragment.selectionSet);
    known.set(name, value);
    return value;
  };
  return fold;
}

function operationsOf({ definitions }: DocumentNode): readonly SelectionSetNode[] {
  return definitions.flatMap((node) => (node.kind === Kind.OPERATION_DEFINITION ? [node.selectionSet] : []));
}

export function fragmentsOf({ definitions }: DocumentNode): ReadonlyMap<string, FragmentDefinitionNode> {
  const fragments = definitions.filter((node) => node.kind === Kind.FRAGMENT_DEFINITION);
  return new Map(fragments.map((fragment) => [fragment.name.value, fragment]));
}
