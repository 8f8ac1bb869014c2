/** Adds the consistency tokens that the link needs to an application's documents, and finds them in the results. */
import {
  type DocumentNode,
  type FieldNode,
  Kind,
  type NameNode,
  parseType,
  type VariableNode,
  valueFromASTUntyped,
  visit,
} from 'graphql';
import type { Operation, Variables } from './link-types.ts';

const resumableFields = ['messageAdded', 'messageErased'];
/** What the server takes without `first` and `last`. */
const defaultPageSize = 20;

/** A page that a query reads. */
export interface PageField {
  /** Its place in the result. */
  readonly path: readonly string[];
  /** Equal for a page and a subscription with the same messages. */
  readonly selection: string;
  readonly size: number;
  /** Whether it continues another page. */
  readonly hasCursor: boolean;
}

export interface ResumableSubscription {
  readonly query: DocumentNode;
  readonly path: readonly string[];
  readonly selection: string;
  /** The variable for `since`, and the application's own value. */
  readonly sinceName: string;
  readonly since: unknown;
}

/** Returns a query whose pages have tokens. Pages with `before` have only older messages, and are left out. */
export function withPageTokens({ query, variables }: Operation): { query: DocumentNode; pages: PageField[] } {
  const pages: PageField[] = [];
  const parents: FieldNode[] = [];
  const changed = visit(query, {
    Field: {
      enter(field) {
        parents.push(field);
      },
      leave(field) {
        const path = parents.map(keyOf);
        parents.pop();
        if (field.name.value !== 'messages' || !mayHaveEdges(field)) return undefined;
        const [parent] = parents;
        const ofParent = parent?.name.value === 'topic' ? argumentsOf(parent, variables)['name'] : undefined;
        const { topic = ofParent, first, last, after, before, ...others } = argumentsOf(field, variables);
        if (topic === undefined || before != null) return undefined;
        const size = Number(first ?? last ?? defaultPageSize);
        pages.push({ path, selection: selectionOf({ topic, ...others }), size, hasCursor: after != null });
        return withToken(field);
      },
    },
  });
  return { query: changed, pages };
}

/** Returns a subscription whose events have tokens, and whose `since` is a variable; undefined if it has no `since`. */
export function withEventTokens({ query, variables }: Operation): ResumableSubscription | undefined {
  let found: Omit<ResumableSubscription, 'query'> | undefined;
  const withSince = visit(query, {
    Field(field) {
      if (!resumableFields.includes(field.name.value) || found !== undefined) return undefined;
      const values = argumentsOf(field, variables);
      const own = field.arguments?.find(({ name }) => name.value === 'since');
      const sinceName = own?.value.kind === Kind.VARIABLE ? own.value.name.value : 'grapevineSince';
      found = { path: [keyOf(field)], selection: selectionOf(values), sinceName, since: values['since'] };
      const since = { kind: Kind.ARGUMENT, name: nameOf('since'), value: variableOf(sinceName) };
      const others = field.arguments?.filter((one) => one !== own) ?? [];
      return { ...withToken(field), arguments: [...others, since] };
    },
  });
  if (found === undefined) return undefined;
  const { sinceName } = found;
  const declared = visit(withSince, {
    OperationDefinition({ variableDefinitions = [], ...operation }) {
      if (variableDefinitions.some(({ variable }) => variable.name.value === sinceName)) return undefined;
      const since = { kind: Kind.VARIABLE_DEFINITION, variable: variableOf(sinceName), type: parseType('String') };
      return { ...operation, variableDefinitions: [...variableDefinitions, since] };
    },
  });
  return { ...found, query: declared };
}

/** Returns the token of the page or event at `path` in the data of a result. */
export function tokenAt(data: unknown, path: readonly string[]): string | undefined {
  return path.reduce((parent, key) => Object(parent[key]), Object(data)).consistencyToken;
}

/** A field with only `totalCount` or `pageInfo` shows no messages. Fragments are not inspected. */
function mayHaveEdges({ selectionSet }: FieldNode): boolean {
  return selectionSet?.selections.some((one) => one.kind !== Kind.FIELD || one.name.value === 'edges') === true;
}

function selectionOf({ topic, topics, filter, newestPerKey }: Variables): string {
  const { headers, ...others } = (filter ?? {}) as Variables;
  const names = [topic ?? [], topics ?? []].flat();
  return JSON.stringify([names, membersOf(others), membersOf(headers), newestPerKey ?? false]);
}

/** Sorted, and without null, which the server takes as absent. */
function membersOf(object: unknown): [string, unknown][] {
  const members: [string, unknown][] = Object.entries(object ?? {});
  return members.filter(([, value]) => value != null).sort(([a], [b]) => (a < b ? -1 : 1));
}

function argumentsOf(field: FieldNode, variables: Variables): Variables {
  const given = field.arguments ?? [];
  return Object.fromEntries(given.map(({ name, value }) => [name.value, valueFromASTUntyped(value, variables)]));
}

function keyOf({ alias, name }: FieldNode): string {
  return (alias ?? name).value;
}

/** Without an alias, because the server limits their number. It merges the field with the application's own. */
function withToken(field: FieldNode): FieldNode {
  const token: FieldNode = { kind: Kind.FIELD, name: nameOf('consistencyToken') };
  const selections = [...(field.selectionSet?.selections ?? []), token];
  return { ...field, selectionSet: { kind: Kind.SELECTION_SET, selections } };
}

function nameOf(value: string): NameNode {
  return { kind: Kind.NAME, value };
}

function variableOf(name: string): VariableNode {
  return { kind: Kind.VARIABLE, name: nameOf(name) };
}
