import { worstDocuments } from '../../work/worst-documents.ts';

/** A request that takes a server long. In `body`, the first `@` stands for a number that is new each time. */
export interface CostlyRequest {
  readonly what: string;
  readonly path: string;
  readonly body: string;
  readonly isOverWebSocket?: boolean;
}

const web = '/web/graphql';
const mobile = '/mobile/graphql';
const outbox = '/mobile/v1/outbox';
const unread = '/mobile/v1/unread';
const publish = '/grapevine.v1.Messages/Publish';

/** What the other user asks, by the path that the costly requests take. */
export const usualReads: Readonly<Record<string, readonly [path: string, json?: object]>> = {
  [web]: [web, { query: '{ messages(topic: "rooms/quiet", last: 5) { edges { node { body } } } }' }],
  [mobile]: [mobile, { query: '{ overview(topics: ["rooms/quiet"]) { items { last { body } } } }' }],
  [outbox]: ['/mobile/v1/topics/rooms%2Fquiet/messages?limit=5'],
  [unread]: ['/mobile/v1/topics/rooms%2Fquiet/messages?limit=5'],
  [publish]: ['/grapevine.v1.Messages/List', { topic: 'rooms/quiet', limit: 5 }],
};

function document(shape: string, size?: number): string {
  const [most, textOf] = worstDocuments[shape] ?? [];
  if (textOf === undefined) throw new RangeError(`Expected a known shape, found ${shape}.`);
  return JSON.stringify({ query: `${textOf(size ?? most ?? 1)} #@` });
}

const members = (count: number): string => `{${Array.from({ length: count }, (_, i) => `"k${i}":1`).join()}}`;
const variables = (count: number): string => `{"query":"{ __typename }","variables":${members(count)}}`;
const subscribe = (payload: string): string => `{"type":"subscribe","id":"1","payload":${payload}}`;
const rooms = Array.from({ length: 100 }, (_, i) => ({ topic: `rooms/${i}` }));
const repeated = 'a repeated field with a selection';
const overview = (count: number): string =>
  JSON.stringify({ query: `{ overview(topics: ["rooms/a"]) { ${'items { topic } '.repeat(count)} } } #@` });

/** For each API, the costliest that a limit refuses, and the costliest just within the limits. */
export const costlyRequests: readonly CostlyRequest[] = [
  { what: 'GraphQL, a field 490 times', path: web, body: document(repeated) },
  { what: 'GraphQL, a field 99 times', path: web, body: document(repeated, 99) },
  { what: 'GraphQL, a document of 1 MB', path: web, body: document('a block of lines') },
  { what: 'GraphQL, 90,000 variables', path: web, body: variables(90_000) },
  { what: 'GraphQL, 19,000 variables', path: web, body: variables(19_000) },
  {
    what: 'GraphQL, a variable with a name of 900 KB',
    path: web,
    body: `{"query":"query ($f: MessageFilter) { messages(topic: \\"rooms/a\\", filter: $f) { totalCount } }","variables":{"f":{"${'k'.repeat(900_000)}":1}}}`,
  },
  { what: 'WebSockets, a field 99 times', path: web, body: subscribe(document(repeated, 99)), isOverWebSocket: true },
  { what: 'WebSockets, 90,000 variables', path: web, body: subscribe(variables(90_000)), isOverWebSocket: true },
  { what: 'GraphQL for phones, a field 490 times', path: mobile, body: overview(490) },
  { what: 'GraphQL for phones, a field 99 times', path: mobile, body: overview(99) },
  { what: 'REST, 90,000 members', path: outbox, body: members(90_000) },
  { what: 'REST, 19,000 members', path: outbox, body: members(19_000) },
  { what: 'REST, unread counts of 100 topics', path: unread, body: JSON.stringify({ items: rooms }) },
  {
    what: 'Connect, 90,000 headers',
    path: publish,
    body: `{"message":{"headers":${members(90_000).replaceAll(':1', ':""')}}}`,
  },
  {
    what: 'Connect, 19,000 headers',
    path: publish,
    body: `{"message":{"headers":${members(19_000).replaceAll(':1', ':""')}}}`,
  },
];
