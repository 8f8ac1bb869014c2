/** A long topic, whose pages no cache has. */
import { z } from 'zod';
import type { DefaultCluster } from './default-cluster.ts';
import { apis, messagesPath, type PathRequest, pageRequest, placeholder, text } from './requests.ts';

/** Only its pages are read. */
const history = 'orders/us';
/** More cursors than one measurement reaches, so that no page is read twice between two changes. */
const cursors = 20_000;
const batchSize = 100;

const cursorsDocument = `query ($topic: String!, $after: String) { messages(topic: $topic, first: ${batchSize}, after: $after) { edges { cursor } } }`;
const cursorsSchema = z.object({
  data: z.object({ messages: z.object({ edges: z.array(z.object({ cursor: z.string() })) }) }),
});

/** Publishes the history, and returns the request of each API for its pages. */
export async function historyRequests(cluster: DefaultCluster): Promise<PathRequest[]> {
  const values = await publishHistory(cluster);
  return apis.map((api) => ({ ...pageRequest(api, history, placeholder), values }));
}

/** Makes every cached page of the history outdated. */
export async function changeHistory(cluster: DefaultCluster): Promise<void> {
  await post(cluster, `${messagesPath(history)}?acks=3`, { body: text });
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

async function post({ gateway, token }: DefaultCluster, path: string, body: object): Promise<unknown> {
  const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
  const response = await fetch(gateway + path, { method: 'POST', headers, body: JSON.stringify(body) });
  if (!response.ok) throw new Error(`${path} returned ${response.status}: ${await response.text()}`);
  return response.json();
}
