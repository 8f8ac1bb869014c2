/** What callers without retries notice, at each gateway. */
import assert from 'node:assert/strict';
import { randomUUID } from 'node:crypto';
import { until } from '../../../../fixtures/until.ts';
import { type RequestOptions, request } from '../../../clients.ts';
import type { Site } from '../site.ts';
import type { Credentials } from './wrong-folders.ts';

/** Time for a message to reach all nodes, in milliseconds. It usually takes a few. */
const spreadMs = 10_000;
/** Reads in a row that must succeed. A gateway chooses one of three BFFs for each. */
const reads = 4;

/** Returns the first thing that is wrong for callers; undefined if nothing is. */
export async function harmToCallers(site: Site, credentials: Credentials): Promise<string | undefined> {
  const token = await site.operatorToken();
  for (const host of site.hosts) {
    try {
      await publishAndRead(`https://${host}:8443`, token);
      await tryCredentials(`https://${host}:8443`, credentials);
    } catch (error) {
      return `at ${host}, ${(error as Error).message}`;
    }
  }
  return undefined;
}

async function publishAndRead(gateway: string, token: string): Promise<void> {
  const [topic, body] = [randomUUID(), randomUUID()];
  const messages = `/mobile/v1/topics/${topic}/messages`;
  const published = await request(gateway + messages, { token, json: { body } });
  assert.ok(published.status < 300, `a publish gets ${JSON.stringify(published.body)}`);
  const apis: Readonly<Record<string, RequestOptions>> = {
    [messages]: {},
    '/web/graphql': { json: { query: `{ messages(topic: "${topic}", last: 1) { edges { node { body } } } }` } },
    '/grapevine.v1.Messages/List': { json: { topic } },
  };
  for (const [path, options] of Object.entries(apis)) {
    const read = async () => JSON.stringify((await request(gateway + path, { ...options, token })).body);
    const allHaveIt = async () => (await Array.fromAsync({ length: reads }, read)).every((one) => one.includes(body));
    await until(`${path} returns a new message`, allHaveIt, spreadMs);
  }
}

async function tryCredentials(gateway: string, { valid, invalid }: Credentials): Promise<void> {
  for (const [name, token] of Object.entries({ ...valid, ...invalid })) {
    const { status } = await request(`${gateway}/mobile/v1/topics/chat/messages`, { token });
    assert.ok(status === (name in valid ? 200 : 401), `${name} gets ${status}`);
  }
}
