/** Requests as the README and Apollo Client 4 send them. */
import { z } from 'zod';
import type { DefaultCluster } from './default-cluster.ts';
import { type PathRequest, pageSize, placeholder } from './requests.ts';

const text = 'm'.repeat(256);
/** Only its pages are read. */
const history = 'orders/us';
/** More cursors than one measurement reaches, so that no page is read twice between two changes. */
const cursors = 20_000;
const batchSize = 100;

const publishDocument = `mutation Publish($input: PublishInput!) {
  publish(input: $input) { message { id createdAt __typename } heldBy consistencyToken __typename }
}`;
const pageDocument = `query Page($topic: String!, $before: String) {
  messages(topic: $topic, last: ${pageSize}, before: $before) {
    edges { cursor node { id author body createdAt __typename } __typename } pageInfo { hasPreviousPage startCursor __typename } __typename
  }
}`;
const cursorsDocument = `query ($topic: String!, $after: String) { messages(topic: $topic, first: ${batchSize}, after: $after) { edges { cursor } } }`;
const cursorsSchema = z.object({
  data: z.object({ messages: z.object({ edges: z.array(z.object({ cursor: z.string() })) }) }),
});

export const userRequestNames = [
  'REST publish with a key',
  'GraphQL publish by Apollo Client',
  'REST page that has changed',
  'GraphQL page that has changed',
] as const;

/** Publishes a history, and returns the requests in the order of their names. */
export async function userRequests(cluster: DefaultCluster): Promise<PathRequest[]> {
  const values = await publishHistory(cluster);
  const [restPublish, apolloPublish, restPage, apolloPage] = userRequestNames;
  const requests: PathRequest[] = [
    {
      name: restPublish,
      method: 'POST',
      path: messagesPath('orders/eu'),
      headers: { 'Idempotency-Key': placeholder },
      body: JSON.stringify({ body: text }),
      values: 'unique',
    },
    apollo(apolloPublish, 'Publish', publishDocument, { input: { topic: 'orders/eu', body: text } }),
    { name: restPage, method: 'GET', path: `${messagesPath(history)}?before=${placeholder}&limit=${pageSize}`, values },
    { ...apollo(apolloPage, 'Page', pageDocument, { topic: history, before: placeholder }), values },
  ];
  return requests.map((request) => ({ ...request, tokens: [cluster.token] }));
}

/** Makes every cached page of the history outdated. */
export async function changeHistory(cluster: DefaultCluster): Promise<void> {
  await post(cluster, `${messagesPath(history)}?acks=3`, { body: text });
}

function apollo(name: string, operationName: string, query: string, variables: object): PathRequest {
  const extensions = { clientLibrary: { name: '@apollo/client', version: '4.3.8' } };
  return {
    name,
    method: 'POST',
    path: '/web/graphql',
    headers: { Accept: 'application/graphql-response+json,application/json;q=0.9' },
    body: JSON.stringify({ operationName, variables, extensions, query }),
  };
}

/** Returns the cursors of the messages. */
async function publishHistory(cluster: DefaultCluster): Promise<string[]> {
  const found: string[] = [];
  while (found.length < cursors) {
    const items = Array.from({ length: batchSize }, () => ({
      topic: history,
      body: text,
      idempotencyKey: crypto.randomUUID(),
    }));
    await post(cluster, '/mobile/v1/outbox?acks=3', { items });
    const variables = { topic: history, after: found.at(-1) };
    const { data } = cursorsSchema.parse(await post(cluster, '/web/graphql', { query: cursorsDocument, variables }));
    found.push(...data.messages.edges.map(({ cursor }) => cursor));
  }
  return found;
}

function messagesPath(topic: string): string {
  return `/mobile/v1/topics/${encodeURIComponent(topic)}/messages`;
}

async function post({ gateway, token }: DefaultCluster, path: string, body: object): Promise<unknown> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(gateway + path, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${path} returned ${response.status}: ${await response.text()}`);
  return response.json();
}
