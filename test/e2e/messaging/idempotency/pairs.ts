/** Repeatedly publishes with one idempotency key at two nodes at the same moment. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { systemClock } from '@grapevine/shared/ports/clock.ts';
import { z } from 'zod';
import { freeBasePort } from '../../../fixtures/free-base-port.ts';
import { readIdentityKey } from '../../../fixtures/key-files.ts';
import { until } from '../../../fixtures/until.ts';
import { request } from '../../clients.ts';
import type { NodeApi } from '../../node-api.ts';
import { untilRootsEqual } from '../../node-api.ts';
import { NodeFamily } from '../../node-process.ts';
import { BffProcess } from '../read-your-writes/bff-process.ts';
import { NodeTaps } from '../read-your-writes/node-tap.ts';

const topic = 'one-key';

const publishedSchema = z.object({ id: z.string(), idMayChange: z.boolean() });
type Published = z.infer<typeof publishedSchema>;

/** Publishes one message with `key` and returns the response. */
type Publish = (key: string, body: string, requestId: string) => Promise<Published>;

interface Pair {
  readonly key: string;
  readonly results: readonly Published[];
}

export interface PairsReport {
  readonly pairs: number;
  /** Pairs whose two clients got different ids. */
  readonly differing: number;
  /** Pairs in which a response said that the id may change. */
  readonly unsure: number;
  /** Publishes whose id was reported as final, although another node has a different one in the end. */
  readonly broken: number;
  /** How often a live subscriber got a message after the one that already owned its key. */
  readonly lateLosers: number;
  /** Duration of a publish in milliseconds: the median and the maximum. */
  readonly medianMs: number;
  readonly slowestMs: number;
}

/** Three nodes with both BFFs in front of them. */
export class KeyedCluster implements AsyncDisposable {
  readonly #stack: AsyncDisposableStack;
  readonly #taps: NodeTaps;
  readonly #nodes: readonly NodeApi[];
  readonly #ways: readonly Publish[];
  readonly #pause: (paused: boolean) => Promise<void>;
  readonly #seen: Promise<void>[] = [];
  /** By node and body's key, the ids that its subscriber received, in order. */
  readonly #live = new Map<string, Map<string, string[]>>();
  readonly #streams = new AbortController();
  #next = 0;

  private constructor(
    stack: AsyncDisposableStack,
    taps: NodeTaps,
    nodes: readonly NodeApi[],
    ways: readonly Publish[],
    pause: (paused: boolean) => Promise<void>,
  ) {
    this.#stack = stack;
    this.#taps = taps;
    this.#nodes = nodes;
    this.#ways = ways;
    this.#pause = pause;
  }

  static async start(directory: string): Promise<KeyedCluster> {
    await using stack = new AsyncDisposableStack();
    const family = stack.use(await NodeFamily.create({ dataDir: directory, basePort: await freeBasePort(3) }));
    const taps = stack.use(new NodeTaps());
    const nodes = await Promise.all([1, 2, 3].map((number) => family.start(number)));
    for (const { api } of nodes) await taps.add(api.name, api.url);
    const [edgeKeyFile, clusterKeyFile] = [join(directory, 'edge.key'), join(directory, 'cluster.key')];
    await writeFile(edgeKeyFile, 'the passphrase of an edge under test\n');
    const options = { edgeKeyFile, clusterKeyFile, seeds: taps.urls };
    const web = stack.use(await BffProcess.start('bff-web', options));
    const mobile = stack.use(await BffProcess.start('bff-mobile', options));
    const signer = new IdentitySigner(readIdentityKey(edgeKeyFile, 'edge-identity'), 'bff', systemClock);
    const headers = (requestId: string): Record<string, string> => ({
      [identityHeader]: signer.sign({ subject: 'ada', scopes: ['messages:read', 'messages:write'] }),
      [requestIdHeader]: requestId,
    });
    const ways = [byGraphQL(web.url, headers), byRest(mobile.url, headers)];
    const last = nodes.at(-1);
    const pause = async (paused: boolean): Promise<void> => (paused ? last?.pause() : last?.resume());
    const apis = nodes.map(({ api }) => api);
    const cluster = new KeyedCluster(stack.move(), taps, apis, ways, pause);
    await cluster.#subscribe();
    return cluster;
  }

  /**
   * Publishes pairs by GraphQL, by REST and by one of each in turn. With `missing`, the third node is stopped
   * meanwhile.
   */
  async run(pairs: number, missing = false): Promise<PairsReport> {
    const took: number[] = [];
    const done: Pair[] = [];
    if (missing) await this.#pause(true);
    try {
      for (let i = 0; i < pairs; i++) done.push(await this.#runPair(missing ? 2 : 3, took));
    } finally {
      if (missing) await this.#pause(false);
    }
    took.sort((a, b) => a - b);
    return {
      pairs,
      differing: done.filter(({ results: [one, other] }) => one?.id !== other?.id).length,
      unsure: done.filter(({ results }) => results.some(({ idMayChange }) => idMayChange)).length,
      ...(await this.#compare(done)),
      medianMs: Math.round(took[took.length >> 1] ?? 0),
      slowestMs: Math.round(took.at(-1) ?? 0),
    };
  }

  async [Symbol.asyncDispose](): Promise<void> {
    this.#streams.abort();
    await Promise.all(this.#seen);
    await this.#stack.disposeAsync();
  }

  async #runPair(nodes: number, took: number[]): Promise<Pair> {
    const number = this.#next++;
    const key = `pair-${number}`;
    const publishes = [0, 1].map(async (side) => {
      const way = this.#ways[[0, 1, side][number % 3] ?? 0];
      const node = this.#nodes[(number + side) % nodes];
      assert.ok(way !== undefined && node !== undefined);
      const requestId = `${key}-${side}`;
      this.#taps.assign(node.name, requestId);
      const startedMs = performance.now();
      // Clients retry with the same key: on a busy machine, the assigned node may not respond in time.
      const published = await until(`${requestId} is published`, () => way(key, `${key} ${side}`, requestId));
      took.push(performance.now() - startedMs);
      assert.equal(this.#taps.take(requestId), node.name);
      return published;
    });
    return { key, results: await Promise.all(publishes) };
  }

  /** Compares the clients' responses with the final state of every node and with what its subscriber received. */
  async #compare(pairs: readonly Pair[]): Promise<Pick<PairsReport, 'broken' | 'lateLosers'>> {
    await untilRootsEqual(this.#nodes);
    let [broken, lateLosers] = [0, 0];
    for (const node of this.#nodes) {
      const shown = new Map((await node.topic(topic)).map(({ id, body }) => [keyOf(body), id]));
      const live = this.#live.get(node.name);
      for (const { key, results } of pairs) {
        const owner = shown.get(key) ?? '';
        broken += results.filter(({ id, idMayChange }) => !idMayChange && id !== owner).length;
        const sent = await until(`${node.name} sends ${key}`, () => {
          const ids = live?.get(key);
          return ids?.includes(owner) === true && ids;
        });
        if (sent.at(-1) !== owner) lateLosers++;
      }
    }
    return { broken, lateLosers };
  }

  async #subscribe(): Promise<void> {
    for (const node of this.#nodes) {
      const sent = new Map<string, string[]>();
      this.#live.set(node.name, sent);
      const messages = await node.stream(this.#streams.signal);
      const read = async (): Promise<void> => {
        for await (const { id, body } of messages) sent.set(keyOf(body), [...(sent.get(keyOf(body)) ?? []), id]);
      };
      this.#seen.push(
        read().catch((error: unknown) => {
          if (!this.#streams.signal.aborted) throw error;
        }),
      );
    }
  }
}

function keyOf(body: string): string {
  return body.split(' ')[0] ?? '';
}

type Headers = (requestId: string) => Record<string, string>;

function byGraphQL(url: string, headers: Headers): Publish {
  const query =
    'mutation ($input: PublishInput!) { publish(input: $input) { message { id } idMayChange consistencyToken } }';
  const schema = z.object({
    data: z.object({ publish: publishedSchema.omit({ id: true }).extend({ message: z.object({ id: z.string() }) }) }),
  });
  return async (idempotencyKey, body, requestId) => {
    const variables = { input: { topic, body, idempotencyKey, acks: 2 } };
    const response = await request(`${url}/web/graphql`, { json: { query, variables }, headers: headers(requestId) });
    assert.equal(response.status, 200, JSON.stringify(response.body));
    const { message, idMayChange } = schema.parse(response.body).data.publish;
    return { id: message.id, idMayChange };
  };
}

function byRest(url: string, headers: Headers): Publish {
  return async (key, body, requestId) => {
    const response = await request(`${url}/mobile/v1/topics/${topic}/messages?acks=2`, {
      json: { body },
      headers: { ...headers(requestId), 'idempotency-key': key },
    });
    assert.equal(response.status, 201, JSON.stringify(response.body));
    return publishedSchema.parse(response.body);
  };
}
