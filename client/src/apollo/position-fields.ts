/** Adds the consistency tokens that the link needs to an application's documents, and finds them in the results. */
import {
  type DocumentNode,
  type FieldNode,
  getOperationAST,
  Kind,
  type NameNode,
  parseType,
  type SelectionSetNode,
  type VariableNode,
  valueFromASTUntyped,
  visit,
} from 'graphql';
import type { ByKind, Operation, Variables } from './link-types.ts';

/** A document with the values of its variables. */
export type Request = Pick<Operation, 'query' | 'variables'>;

/** A page that a query reads. */
export interface PageField {
  /** Identifies the list by its path in the result and its arguments. */
  readonly name: string;
  /** Whether the page is read from the end of its topic. */
  readonly showsNewest: boolean;
  /** The path of the page in the result. */
  readonly path: readonly string[];
  /** Equal to the `selection` of the subscriptions that continue the page. */
  readonly selections: Partial<ByKind>;
}

/** What the link uses of a page, an event or a count. */
interface Found {
  readonly count?: number;
  readonly consistencyToken?: string;
  readonly id?: string;
  readonly message?: { readonly id?: string };
  readonly edges?: readonly { readonly node?: { readonly id?: string } }[];
  /** Where the subscriptions of a list continue. Only the cache has this field. */
  readonly grapevinePositions?: ByKind | null;
}

export interface ResumableSubscription {
  readonly query: DocumentNode;
  readonly path: readonly string[];
  readonly kind: keyof ByKind;
  readonly selection: string;
  /** The subscription's first topic. A subscription that matches a list has only one topic. */
  readonly topic: unknown;
  /** The variable for `since`, and the application's own value. */
  readonly sinceName: string;
  readonly since: unknown;
}

/** Returns a query whose pages have the field `added`. */
export function withPageField({ query, variables }: Request, added: 'consistencyToken' | 'grapevinePositions') {
  const pages = new Map<string, PageField>();
  const fields = new Set<FieldNode>();
  for (const [field, parents] of fieldsIn(query, getOperationAST(query)?.selectionSet)) {
    if (!isPage(field)) continue;
    const [parent] = parents;
    const ofParent = parent?.name.value === 'topic' ? argumentsOf(parent, variables)['name'] : undefined;
    const { topic = ofParent, before, ...others } = argumentsOf(field, variables);
    // A page of older messages does not move a list's position. But a `merge` function may replace the list's other
    // fields with the fields of that page.
    if (topic === undefined || (before != null && added === 'consistencyToken')) continue;
    const messageAdded = selectionOf('messageAdded', { topic, ...others });
    const messageErased = selectionOf('messageErased', { topic });
    const path = [...parents, field].map(keyOf);
    pages.set(path.join(), {
      name: JSON.stringify([path, topic, membersOf(others)]),
      showsNewest: others['last'] != null,
      path,
      selections: before == null ? { messageAdded, messageErased } : {},
    });
    fields.add(field);
  }
  if (fields.size === 0) return { query, pages: [] };
  const changed = visit(query, {
    Field: (field) => (fields.has(field) ? withField(field, added) : undefined),
    // Apollo's cache remembers results by selection set, so a selection set that spreads a changed fragment must be a
    // new object.
    FragmentSpread: (spread) => ({ ...spread }),
  });
  return { query: changed, pages: [...pages.values()] };
}

/**
 * Returns the data of a query without the messages that `isUnwanted` selects. `before` has the ids of the earlier
 * messages in the same list.
 */
export function withoutMessages(
  query: DocumentNode,
  data: unknown,
  isUnwanted: (id: string, before: ReadonlySet<string>) => boolean,
): unknown {
  let rest = data;
  for (const [field, parents] of fieldsIn(query, getOperationAST(query)?.selectionSet)) {
    if (!isPage(field)) continue;
    const path = [...parents, field].map(keyOf);
    const edges = objectAt(rest, path).edges ?? [];
    const before = new Set<string>();
    const kept = edges.filter((edge) => {
      const { id } = objectAt(edge, ['node']);
      return id === undefined || (!isUnwanted(id, before) && before.add(id));
    });
    if (kept.length < edges.length) rest = withFields(rest, path, { edges: kept });
  }
  return rest;
}

/** Returns the names of the fields at the top of an operation. */
export function rootFieldsOf(query: DocumentNode): string[] {
  const fields = [...fieldsIn(query, getOperationAST(query)?.selectionSet)];
  return fields.filter(([, parents]) => parents.length === 0).map(([field]) => field.name.value);
}

/** Yields each field with its parent fields. `open` lists the enclosing fragments, so that a cycle is detected. */
function* fieldsIn(
  query: DocumentNode,
  set: SelectionSetNode | undefined,
  parents: readonly FieldNode[] = [],
  open: readonly unknown[] = [],
): Generator<[FieldNode, readonly FieldNode[]]> {
  for (const one of set?.selections ?? []) {
    if (one.kind === Kind.FIELD) {
      yield [one, parents];
      yield* fieldsIn(query, one.selectionSet, [...parents, one], open);
    } else {
      const fragments = query.definitions.filter((other) => other.kind === Kind.FRAGMENT_DEFINITION);
      const fragment = 'name' in one ? fragments.find(({ name }) => name.value === one.name.value) : one;
      if (!open.includes(fragment)) yield* fieldsIn(query, fragment?.selectionSet, parents, [...open, fragment]);
    }
  }
}

/** Returns a subscription whose events have tokens, and whose `since` is a variable; undefined if it has no `since`. */
export function withEventTokens({ query, variables }: Operation): ResumableSubscription | undefined {
  let found: Omit<ResumableSubscription, 'query'> | undefined;
  const withSince = visit(query, {
    Field(field) {
      const kind = field.name.value;
      if ((kind !== 'messageAdded' && kind !== 'messageErased') || found !== undefined) return undefined;
      const values = argumentsOf(field, variables);
      const own = field.arguments?.find(({ name }) => name.value === 'since');
      const sinceName = own?.value.kind === Kind.VARIABLE ? own.value.name.value : 'grapevineSince';
      const [topic] = [values['topic'] ?? values['topics']].flat();
      found = {
        path: [keyOf(field)],
        kind,
        topic,
        selection: selectionOf(kind, values),
        sinceName,
        since: values['since'],
      };
      const since = { kind: Kind.ARGUMENT, name: nameOf('since'), value: variableOf(sinceName) };
      const others = field.arguments?.filter((one) => one !== own) ?? [];
      return { ...withField(field, 'consistencyToken'), arguments: [...others, since] };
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

/** Returns the page or event at `path` in the data of a result; an empty object if there is none. */
export function objectAt(data: unknown, path: readonly string[]): Found {
  return path.reduce((parent, key) => Object(parent[key]), Object(data));
}

/** Whether `data` has a value at `path`, or null on the way there. */
export function hasResponse(data: unknown, [key, ...rest]: readonly string[]): boolean {
  if (key === undefined) return data !== undefined;
  const value = Object(data)[key];
  return value === null || hasResponse(value, rest);
}

/** Returns a copy of `data`, which can be frozen, in which the page at `path` has these fields. */
export function withFields(data: unknown, [key, ...rest]: readonly string[], fields: Found): unknown {
  if (data == null) return data;
  return { ...data, ...(key === undefined ? fields : { [key]: withFields(Object(data)[key], rest, fields) }) };
}

/** A field with only `totalCount` or `pageInfo` shows no messages. Fragments are not inspected. */
function isPage({ name, selectionSet }: FieldNode): boolean {
  if (name.value !== 'messages') return false;
  return selectionSet?.selections.some((one) => one.kind !== Kind.FIELD || one.name.value === 'edges') === true;
}

function selectionOf(kind: string, { topic, topics, filter, newestPerKey }: Variables): string {
  const { headers, ...others } = (filter ?? {}) as Variables;
  const names = [topic ?? [], topics ?? []].flat();
  return JSON.stringify([kind, names, membersOf(others), membersOf(headers), newestPerKey ?? false]);
}

/** Sorted, and without null, which the server takes as absent. */
function membersOf(object: unknown): [string, unknown][] {
  const members: [string, unknown][] = Object.entries(object ?? {});
  return members.filter(([, value]) => value != null).sort(([a], [b]) => (a < b ? -1 : 1));
}

/** Adds the default values of the variables that a request omits. Apollo does that by itself. */
export function withDefaults({ query, variables }: Request): Request {
  const definitions = getOperationAST(query)?.variableDefinitions ?? [];
  const defaults = definitions.flatMap(({ variable: { name }, defaultValue }) =>
    defaultValue && variables[name.value] === undefined ? [[name.value, valueFromASTUntyped(defaultValue)]] : [],
  );
  return { query, variables: { ...variables, ...Object.fromEntries(defaults) } };
}

function argumentsOf(field: FieldNode, variables: Variables): Variables {
  const given = field.arguments ?? [];
  return Object.fromEntries(given.map(({ name, value }) => [name.value, valueFromASTUntyped(value, variables)]));
}

function keyOf({ alias, name }: FieldNode): string {
  return (alias ?? name).value;
}

/**
 * Adds a field without an alias, because the server limits the number of aliases. If the application selects the same
 * field, the server merges the two.
 */
function withField(field: FieldNode, name: string): FieldNode {
  const selections = [...(field.selectionSet?.selections ?? []), { kind: Kind.FIELD, name: nameOf(name) } as const];
  return { ...field, selectionSet: { kind: Kind.SELECTION_SET, selections } };
}

function nameOf(value: string): NameNode {
  return { kind: Kind.NAME, value };
}

function variableOf(name: string): VariableNode {
  return { kind: Kind.VARIABLE, name: nameOf(name) };
}
