/** Applications of Apollo Client that differ in everything that the link could make an assumption about. */
import * as apollo4 from '@apollo/client';
import { LocalState } from '@apollo/client/local-state';
import { relayStylePagination } from '@apollo/client/utilities';
import { SeededRandom } from '@grapevine/shared/ports/random.ts';
import * as apollo3 from 'apollo-client-3/core/index.js';
import { parse } from 'graphql';
import { apolloGuide, type GuideAccess } from './clients.ts';

interface List {
  readonly edges: readonly { readonly node: { readonly id?: string; readonly body: string } }[];
}
interface Event {
  readonly messageAdded: { readonly message: List['edges'][number]['node'] };
  readonly messageErased: { readonly id: string };
}
interface Shape {
  /** Returns the query's selection, given that of its list. */
  select(list: string): string;
  readonly path: readonly string[];
  readonly fragments?: (list: string) => string;
  readonly followsPattern?: boolean;
}
type Handler = (exports: typeof apollo4) => apollo4.ApolloLink.RequestHandler;

const rootField = (list: string): string => `messages(topic: $topic, last: 50) { ${list} }`;
const queries = {
  'a root field': { select: rootField, path: ['messages'] },
  'an alias and a fragment': {
    select: () => 'room: messages(topic: $topic, last: 50) { ...List }',
    fragments: (list) => `fragment List on MessageConnection { ${list} }`,
    path: ['room'],
  },
  'a field of a topic': {
    select: (list) => `topic(name: $topic) { id messages(last: 50) { ${list} } }`,
    path: ['topic', 'messages'],
  },
  'a skipped list beside it': {
    select: (list) => `${rootField(list)} newest: messages(topic: $topic, last: 1) @skip(if: true) { ${list} }`,
    path: ['messages'],
  },
  'subscriptions to a pattern': { select: rootField, path: ['messages'], followsPattern: true },
} satisfies Record<string, Shape>;

const fields = { 'ids and bodies': 'id body', 'a local field': 'id body isMine @client', 'no ids': 'body' };

/** Passes on each result of the next link by `pass`. */
const passing =
  (pass: (deliver: () => void) => void, change = (result: object): object => result): Handler =>
  ({ Observable }) =>
  (operation, forward) =>
    new Observable((observer) => {
      const results = forward(operation).subscribe({
        next: (result) => pass(() => observer.next(change(result))),
        error: (error) => pass(() => observer.error(error)),
        complete: () => pass(() => observer.complete()),
      });
      return () => results.unsubscribe();
    });
const withoutUnknownFields = (result: object): object =>
  JSON.parse(JSON.stringify(result, (name, value) => (name.startsWith('grapevine') ? undefined : value)));

const links = {
  'no other link': () => (operation, forward) => forward(operation),
  'a link that delays requests':
    ({ Observable }) =>
    (operation, forward) =>
      new Observable((observer) => {
        let results: { unsubscribe(): void } | undefined;
        const timer = setTimeout(() => {
          results = forward(operation).subscribe(observer);
        }, 20);
        return () => {
          clearTimeout(timer);
          results?.unsubscribe();
        };
      }),
  'a link that delays results': passing((deliver) => setTimeout(deliver, 20)),
  'a link that drops unknown fields': passing((deliver) => deliver(), withoutUnknownFields),
} satisfies Record<string, Handler>;

const policies = {
  'no policy': {},
  relayStylePagination: { Query: { fields: { messages: relayStylePagination(['topic']) } } },
  'a merge that keeps only edges': {
    MessageConnection: {
      merge: (_: unknown, { __typename, edges }: Record<string, unknown>) => ({ __typename, edges }),
    },
  },
  'messages that are not normalized': { Message: { keyFields: false } },
} satisfies Record<string, apollo4.TypePolicies>;

const namesOf = <Options extends object>(options: Options) => Object.keys(options) as (keyof Options)[];
const choices = {
  version: [4, 3],
  setUp: ['apolloHandler', 'resumeSubscriptions'],
  query: namesOf(queries),
  fields: namesOf(fields),
  link: namesOf(links),
  policy: namesOf(policies),
  fetchPolicy: ['cache-first', 'cache-and-network', 'network-only', 'no-cache'],
  update: ['updateQuery', 'no updateQuery'],
  room: ['a new room', 'a used room'],
} as const;

export type Design = { readonly [Name in keyof typeof choices]: (typeof choices)[Name][number] };

/**
 * Returns the designs that differ from the plainest in at most one choice, where no other choice can hide a fault. Then
 * adds random ones until each choice has met each other one.
 */
export function designsOf(seed: number): Design[] {
  const random = new SeededRandom(seed);
  const draw = (): Design =>
    Object.fromEntries(Object.entries(choices).map(([name, all]) => [name, all[random.below(all.length)]])) as Design;
  const pairsOf = (design: Design): string[] =>
    Object.values(design).flatMap((one, i, all) => all.slice(0, i).map((other) => `${one} with ${other}`));
  const plainest = Object.fromEntries(Object.entries(choices).map(([name, [first]]) => [name, first])) as Design;
  const variants = Object.entries(choices).flatMap(([name, all]) =>
    all.slice(1).map((choice) => ({ ...plainest, [name]: choice })),
  );
  const designs: Design[] = [plainest, ...variants];
  const covered = new Set(designs.flatMap(pairsOf));
  const gainOf = (design: Design): number => pairsOf(design).filter((pair) => !covered.has(pair)).length;
  for (;;) {
    // One candidate in 25 has the rarest pair, so these do not miss it.
    const candidates = Array.from({ length: 500 }, draw).map((design) => ({ design, gain: gainOf(design) }));
    const { design, gain } = candidates.reduce((best, one) => (one.gain > best.gain ? one : best));
    if (gain === 0) return designs;
    for (const pair of pairsOf(design)) covered.add(pair);
    designs.push(design);
  }
}

/** Puts the design's link and cache around one of the manual's set-ups. */
export async function startApplication(design: Design, access: GuideAccess) {
  const exports = (design.version === 3 ? apollo3 : apollo4) as typeof apollo4;
  const { ApolloClient, ApolloLink, InMemoryCache } = exports;
  const guide = await apolloGuide(design.version, design.setUp, access);
  const cache = new InMemoryCache({ typePolicies: policies[design.policy] });
  const resolvers = { Message: { isMine: () => false } };
  const client = new ApolloClient({
    cache,
    link: ApolloLink.from([new ApolloLink(links[design.link](exports)), guide.client.link]),
    ...(design.version === 3 ? { resolvers } : { localState: new LocalState({ resolvers }) }),
  });
  // Version 3 shows its queries to the link only if one of them watches the cache, as the manual says.
  const needsWatcher = design.version === 3 && design.fetchPolicy === 'no-cache';
  const watcher = needsWatcher ? client.watchQuery({ query: parse('{ __typename }') }).subscribe(() => {}) : undefined;

  const shape: Shape = queries[design.query];
  const message = fields[design.fields];
  const list = `edges { cursor node { ${message} } }`;
  const query = parse(`query ($topic: String!) { ${shape.select(list)} } ${shape.fragments?.(list) ?? ''}`);
  const added = parse(`subscription ($topic: String!) { messageAdded(topic: $topic) { message { ${message} } } }`);
  const erased = parse('subscription ($topic: String!) { messageErased(topic: $topic) { id } }');

  /** Shows the topic `DIRECTORY/room` until the returned function is called. */
  function follow(directory: string, show: (bodies: string[]) => void, onError: (error: Error) => void): () => void {
    const topic = `${directory}/room`;
    const room = client.watchQuery({ query, variables: { topic }, fetchPolicy: design.fetchPolicy });
    const watching = room.subscribe({
      next({ data, error }) {
        if (error) onError(error);
        else if (data) show(listIn(data, shape.path)?.edges.map(({ node }) => node.body) ?? []);
      },
      error: onError,
    });
    const update = (document: apollo4.DocumentNode, change?: (edges: List['edges'], event: Event) => unknown): void => {
      const updateQuery = (previous: unknown, { subscriptionData }: { subscriptionData: { data: Event } }) => {
        const edges = listIn(previous, shape.path)?.edges;
        return edges && withEdges(previous, shape.path, change?.(edges, subscriptionData.data));
      };
      const variables = { topic: shape.followsPattern ? `${directory}/*` : topic };
      const updates = change !== undefined && design.update === 'updateQuery';
      room.subscribeToMore<Event>({ document, variables, onError, ...(updates && { updateQuery }) });
    };
    update(added, (edges, { messageAdded: { message: node } }) => [
      ...edges,
      { __typename: 'MessageEdge', cursor: node.body, node },
    ]);
    if (design.fields === 'no ids') update(erased);
    else update(erased, (edges, { messageErased }) => edges.filter(({ node }) => node.id !== messageErased.id));
    return () => watching.unsubscribe();
  }

  function close(): void {
    watcher?.unsubscribe();
    guide.grapevine?.close();
    Promise.resolve(guide.socket?.dispose()).catch(() => undefined);
  }
  return { follow, close };
}

function listIn(data: unknown, path: readonly string[]): List | undefined {
  return path.reduce((parent, key) => Object(parent)[key], data) as List | undefined;
}

function withEdges(data: unknown, [key, ...rest]: readonly string[], edges: unknown): object {
  return { ...Object(data), ...(key === undefined ? { edges } : { [key]: withEdges(Object(data)[key], rest, edges) }) };
}
