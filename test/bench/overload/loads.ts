/** The kinds of calls that the benchmark offers. */
import { randomUUID } from 'node:crypto';
import { z } from 'zod';
import { connect } from '../../../bin/package/client-for-node.ts';
import { until } from '../../fixtures/until.ts';
import { bearerTokens } from '../proxies/bearers.ts';
import type { DefaultCluster } from '../publish-path/default-cluster.ts';
import { messagesPath, text } from '../publish-path/requests.ts';

export interface Load extends AsyncDisposable {
  requestOf(number: number): string;
  /** When each piece of work was done, if that is later than its response. */
  readonly doneMs?: readonly number[];
  /** Resolves when the work of these requests is done. */
  workOff?(acknowledged: readonly number[]): Promise<unknown>;
  /** Returns how many of these requests have left no trace. */
  countLost(acknowledged: readonly number[]): Promise<number>;
}

const principals = 100;
const pageSize = 20;
const jobsAtOnce = 100;
const workOffMs = 120_000;

const pageSchema = z.object({ items: z.array(z.object({ body: z.string() })), next: z.string().nullable() });

/** Reads a page of older messages, which no cache keeps. */
async function reads(cluster: DefaultCluster): Promise<Load> {
  const topic = randomUUID();
  const client = connect({ url: cluster.gateway, token: cluster.token });
  await Promise.all(Array.from({ length: 2 * pageSize }, () => client.publish(topic, text)));
  client.close();
  const { next } = await readPage(cluster, `${messagesPath(topic)}?limit=1`);
  const start = `GET ${messagesPath(topic)}?limit=${pageSize}&after=${next} HTTP/1.1\r\ncache-control: no-store`;
  const heads = headsOf(start, cluster);
  return {
    requestOf: (number) => `${heads[number % principals]}\r\n`,
    countLost: async () => 0,
    [Symbol.asyncDispose]: async () => {},
  };
}

async function publishes(cluster: DefaultCluster): Promise<Load> {
  const topic = randomUUID();
  const countLost = async (acknowledged: readonly number[]): Promise<number> => {
    const missing = new Set(acknowledged);
    for (let after = ''; ;) {
      const { items, next } = await readPage(cluster, `${messagesPath(topic)}?limit=100${after}`);
      for (const { body } of items) missing.delete(Number(body));
      if (next === null) return missing.size;
      after = `&after=${next}`;
    }
  };
  return { requestOf: publishTo(topic, cluster), countLost, [Symbol.asyncDispose]: async () => {} };
}

/** Publishes jobs, which one worker of the client library does. */
async function jobs(cluster: DefaultCluster): Promise<Load> {
  const topic = randomUUID();
  const client = connect({ url: cluster.gateway, token: cluster.operatorToken });
  const done = new Set<number>();
  const doneMs: number[] = [];
  const stop = new AbortController();
  const handle = ({ body }: { readonly body: unknown }): void => {
    if (!done.has(Number(body))) doneMs.push(performance.now());
    done.add(Number(body));
  };
  const working = client.queue(topic).work(handle, { concurrency: jobsAtOnce, signal: stop.signal });
  await client.publish(topic, '-1');
  await until('the worker runs', () => done.size > 0, workOffMs);
  return {
    requestOf: publishTo(topic, cluster),
    doneMs,
    // What is still missing then counts as lost.
    workOff: (numbers) =>
      until('all jobs are done', () => numbers.every((one) => done.has(one)), workOffMs).catch(String),
    countLost: async (acknowledged) => acknowledged.filter((number) => !done.has(number)).length,
    [Symbol.asyncDispose]: async () => {
      stop.abort();
      await working;
      client.close();
    },
  };
}

export const loads = { reads, publishes, jobs };

/** The body of each message is the number of its request, padded with zeros. */
function publishTo(topic: string, cluster: DefaultCluster): Load['requestOf'] {
  const bodyOf = (number: number): string => `{"body":"${`${number}`.padStart(text.length, '0')}"}`;
  const type = `content-type: application/json\r\ncontent-length: ${bodyOf(0).length}`;
  const heads = headsOf(`POST ${messagesPath(topic)} HTTP/1.1\r\n${type}`, cluster);
  return (number) => `${heads[number % principals]}\r\n${bodyOf(number)}`;
}

function headsOf(start: string, { tokenKey }: DefaultCluster): string[] {
  const headOf = (token: string): string => `${start}\r\nhost: localhost\r\nauthorization: Bearer ${token}\r\n`;
  return bearerTokens(principals, tokenKey).map(headOf);
}

async function readPage({ gateway, token }: DefaultCluster, path: string): Promise<z.infer<typeof pageSchema>> {
  const response = await fetch(gateway + path, { headers: { authorization: `Bearer ${token}` } });
  return pageSchema.parse(await response.json());
}
