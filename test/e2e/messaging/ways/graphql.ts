/** The fields of the published GraphQL schemas, over each transport. */
import { on, once } from 'node:events';
import type { IncomingMessage } from 'node:http';
import { json } from 'node:stream/consumers';
import { parseEventStream } from '@grapevine/bff-core/cluster-client/streams/event-stream.ts';
import { WebSocket } from 'ws';
import { errorOf } from '../../clients.ts';
import { type FieldPath, nameOf, nestedFieldsIn, type Params, paramsOf, rootFieldsIn } from './graphql-documents.ts';
import { itemErrorSchema } from './rest.ts';
import { type Call, type Door, type Entry, type Reply, replyOfStream, type Values, type Way } from './way.ts';

interface Transport {
  carries(path: FieldPath): boolean;
  send(door: Door, params: Params, call: Call): Promise<Reply>;
}

const webSchema = 'bff-web/schema.graphql';
const rootFields = rootFieldsIn(webSchema);

const fitsSocket = (path: FieldPath): boolean => path.kind === 'subscription' || nameOf(path) === 'signal';
const transports = {
  POST: { carries: ({ kind }) => kind !== 'subscription', send: byPost },
  GET: { carries: ({ kind }) => kind === 'query', send: byGet },
  SSE: { carries: () => true, send: byEvents },
  WebSocket: { carries: fitsSocket, send: (door, params, call) => bySocket(door, params, call, 'headers') },
  'WebSocket with connectionParams': {
    carries: fitsSocket,
    send: (door, params, call) => bySocket(door, params, call, 'payload'),
  },
} satisfies Record<string, Transport>;

export function graphqlWay(door: Door, over: keyof typeof transports, name = `GraphQL by ${over}`): Way {
  const { carries, send }: Transport = transports[over];
  const entries = rootFields
    .filter(carries)
    .map((one): [string, Entry] => [nameOf(one), (call) => send(door, paramsOf(one, call.values), call)]);
  return { name, api: 'GraphQL', entries: new Map(entries) };
}

/** The fields with arguments below the root fields of queries. */
export function nestedGraphqlWay(door: Door): Way {
  const entries = nestedFieldsIn(webSchema).map((one): [string, Entry] => [
    nameOf(one),
    (call) => byPost(door, paramsOf(one, call.values), call),
  ]);
  return { name: 'nested fields of GraphQL', api: 'GraphQL', entries: new Map(entries) };
}

export function mobileGraphqlWay(door: Door, name = 'mobile GraphQL'): Way {
  const entries = rootFieldsIn('bff-mobile/schema.graphql').map((one): [string, Entry] => [
    nameOf(one),
    async (call) => {
      const response = await post(door, paramsOf(one, call.values), call, 'application/json', '/mobile/graphql');
      const result = (await response.json()) as { readonly data?: Values | null };
      const { code, text } = replyOf(result);
      return {
        code: itemErrorSchema.safeParse(result.data?.['sendOutbox']).data?.results[0]?.error.code ?? code,
        text,
      };
    },
  ]);
  return { name, api: 'mobile GraphQL', entries: new Map(entries) };
}

function replyOf(result: unknown): Reply {
  return { code: errorOf({ body: result })?.code ?? 'ok', text: JSON.stringify(result) };
}

function post(
  door: Door,
  params: Params,
  { token, signal }: Call,
  accept: string,
  path = '/web/graphql',
): Promise<Response> {
  const headers = { ...door.headersFor(token), accept, 'content-type': 'application/json' };
  return fetch(door.url + path, { method: 'POST', headers, body: JSON.stringify(params), signal });
}

async function byPost(door: Door, params: Params, call: Call): Promise<Reply> {
  return replyOf(await (await post(door, params, call, 'application/json')).json());
}

async function byGet(door: Door, { query, variables }: Params, { token, signal }: Call): Promise<Reply> {
  const search = new URLSearchParams({ query, variables: JSON.stringify(variables) });
  const headers = { ...door.headersFor(token), accept: 'application/json' };
  return replyOf(await (await fetch(`${door.url}/web/graphql?${search}`, { headers, signal })).json());
}

async function byEvents(door: Door, params: Params, call: Call): Promise<Reply> {
  const response = await post(door, params, call, 'text/event-stream');
  const isStream = response.headers.get('content-type')?.startsWith('text/event-stream') === true;
  if (!isStream || response.body === null) return replyOf(await response.json());
  return replyOfStream(resultsInEvents(response.body), call.until);
}

async function* resultsInEvents(body: ReadableStream<Uint8Array>): AsyncGenerator<Reply> {
  for await (const { event, data } of parseEventStream(body)) if (event === 'next') yield replyOf(JSON.parse(data));
}

async function bySocket(door: Door, params: Params, call: Call, place: 'headers' | 'payload'): Promise<Reply> {
  const { token, until, signal } = call;
  const [headers, payload] = place === 'headers' ? [door.headersFor(token)] : [undefined, door.headersFor(token)];
  const socket = new WebSocket(`${door.url}/web/graphql`, 'graphql-transport-ws', { headers });
  // Ending a socket whose handshake was refused reports an error.
  socket.on('error', () => {});
  signal.addEventListener('abort', () => socket.terminate());
  const [, refusal] = await Promise.race([once(socket, 'open'), once(socket, 'unexpected-response')]);
  if (refusal !== undefined) return replyOf(await json(refusal as IncomingMessage));
  socket.send(JSON.stringify({ type: 'connection_init', payload }));
  return replyOfStream(resultsOfSocket(socket, params), until);
}

async function* resultsOfSocket(socket: WebSocket, params: Params): AsyncGenerator<Reply> {
  let reason = '';
  let closedAs = 'socket closed';
  socket.on('close', (code, text) => {
    reason = String(text);
    // "Try again later" ends a socket whose messages exceed a rate.
    if (code === 1013) closedAs = 'RATE_LIMITED';
  });
  for await (const [data] of on(socket, 'message', { close: ['close'] })) {
    const { type, payload } = JSON.parse(String(data));
    if (type === 'connection_ack') socket.send(JSON.stringify({ type: 'subscribe', id: '1', payload: params }));
    if (type === 'next') yield replyOf(payload);
    if (type === 'error') yield replyOf({ errors: payload });
    if (type === 'complete') return;
  }
  yield { code: /^[A-Z_]+(?=:)/.exec(reason)?.[0] ?? closedAs, text: reason };
}
