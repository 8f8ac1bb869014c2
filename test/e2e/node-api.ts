/** The nodes' internal API: the state of each single replica, while the public APIs would use any of them. */
import assert from 'node:assert/strict';
import { join } from 'node:path';
import { parseEventStream } from '@grapevine/bff-core/cluster-client/streams/event-stream.ts';
import { revocationsResponseSchema } from '@grapevine/shared/contracts/edge/revocation.ts';
import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { type Message, messageSchema } from '@grapevine/shared/contracts/messages/message.ts';
import {
  type PublishRequestInput,
  type PublishResponse,
  publishResponseSchema,
} from '@grapevine/shared/contracts/messages/publish.ts';
import {
  type Fork,
  forksResponseSchema,
  type Member,
  membersResponseSchema,
  messagesByIdResponseSchema,
  messagesResponseSchema,
  type RootResponse,
  rootResponseSchema,
  type Topic,
  topicsResponseSchema,
} from '@grapevine/shared/contracts/node-api.ts';
import { encodeCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import type { Scope } from '@grapevine/shared/contracts/scopes.ts';
import { IdentitySigner } from '@grapevine/shared/identity/identity.ts';
import { type Clock, systemClock } from '@grapevine/shared/ports/clock.ts';
import { z } from 'zod';
import { readIdentityKey } from '../fixtures/key-files.ts';
import { until } from '../fixtures/until.ts';
import { type Accepted, type Client, request } from './clients.ts';
import type { Cluster } from './cluster.ts';

/** Sends requests to one node, with the cluster's key. */
export class NodeApi {
  readonly name: string;
  readonly url: string;
  readonly #signer: IdentitySigner;

  constructor(name: string, url: string, signer: IdentitySigner) {
    this.name = name;
    this.url = url;
    this.#signer = signer;
  }

  root(): Promise<RootResponse> {
    return this.#get(rootResponseSchema, '/v1/root');
  }

  /** The forks that this node knows of. */
  async forks(): Promise<readonly Fork[]> {
    return (await this.#get(forksResponseSchema, '/v1/forks')).forks;
  }

  /** This node's members, itself first. */
  async members(): Promise<readonly Member[]> {
    return (await this.#get(membersResponseSchema, '/v1/members')).members;
  }

  /**
   * Publishes as a user that a BFF has authenticated. Throws unless the node accepted the message. `acknowledged` is
   * whether as many nodes as requested have it.
   */
  async publish(
    body: PublishRequestInput,
    responseTimeoutMs?: number,
  ): Promise<PublishResponse & { readonly acknowledged: boolean }> {
    const identity = this.#signer.sign({ subject: 'e2e', scopes: ['messages:write'] });
    const response = await request(`${this.url}/v1/messages`, {
      json: body,
      headers: { [identityHeader]: identity },
      ...(responseTimeoutMs === undefined ? {} : { responseTimeoutMs }),
    });
    assert.ok(response.status === 201 || response.status === 202, `${this.name}: ${JSON.stringify(response.body)}`);
    return { ...publishResponseSchema.parse(response.body), acknowledged: response.status === 201 };
  }

  /** Erases the messages on all nodes. */
  async erase(ids: readonly string[], scope: Scope = 'messages:erase'): Promise<void> {
    const identity = this.#signer.sign({ subject: 'e2e', scopes: [scope] });
    const response = await request(`${this.url}/v1/erasures`, {
      json: { ids },
      headers: { [identityHeader]: identity },
    });
    assert.equal(response.status, 201, `${this.name}: ${JSON.stringify(response.body)}`);
  }

  /** The ids of what is revoked, as far as this node knows. */
  async revocations(): Promise<string[]> {
    const identity = this.#signer.sign({ subject: 'e2e', scopes: ['cluster:inspect'] });
    const { body } = await request(`${this.url}/v1/revocations`, { headers: { [identityHeader]: identity } });
    return revocationsResponseSchema.parse(body).items.map(({ id }) => id);
  }

  /** One position per id, in the requested order; null where this node does not have the message. */
  async messages(ids: readonly string[]): Promise<(Message | null)[]> {
    const found: (Message | null)[] = [];
    for (let at = 0; at < ids.length; at += limits.idsPerRead) {
      const part = ids.slice(at, at + limits.idsPerRead).join(',');
      found.push(...(await this.#get(messagesByIdResponseSchema, `/v1/messages?ids=${part}`)).items);
    }
    return found;
  }

  /** The topics, by name; fails when they do not fit one page. */
  async topics(): Promise<readonly Topic[]> {
    const { items, next } = await this.#get(topicsResponseSchema, `/v1/topics?limit=${limits.pageSize}`);
    assert.equal(next, null);
    return items;
  }

  /** Every message of a topic, in topic order. */
  topic(name: string): Promise<Message[]> {
    return Array.fromAsync(this.walk(name));
  }

  /**
   * Yields every message of a topic, in topic order, and has one page of them in memory. `attempt` loads a page, for
   * example repeatedly.
   */
  async *walk(
    name: string,
    attempt: <Page>(load: () => Promise<Page>) => Promise<Page> = (load) => load(),
  ): AsyncGenerator<Message, void> {
    for (let after = ''; ;) {
      const path = `/v1/topics/${encodeURIComponent(name)}/messages?limit=${limits.pageSize}${after}`;
      const { items, hasNext } = await attempt(() => this.#get(messagesResponseSchema, path));
      yield* items;
      const last = items.at(-1);
      if (!hasNext || last === undefined) return;
      after = `&after=${encodeURIComponent(encodeCursor(last))}`;
    }
  }

  /** Yields new messages at this node until `signal` aborts. Resolves once the stream is open. */
  async stream(signal: AbortSignal): Promise<AsyncIterable<Message>> {
    const identity = this.#signer.sign({ subject: 'e2e', scopes: ['messages:read'] });
    const { status, body } = await fetch(`${this.url}/v1/stream`, { headers: { [identityHeader]: identity }, signal });
    assert.ok(status === 200 && body !== null, `${this.name} /v1/stream: ${status}`);
    return messagesOf(body);
  }

  /** Every series of `/metrics`, by its name and labels as printed. */
  async metrics(): Promise<ReadonlyMap<string, number>> {
    const { status, body } = await request(`${this.url}/metrics`);
    assert.equal(status, 200);
    const lines = z.string().parse(body).split('\n');
    const series = lines.filter((line) => line !== '' && !line.startsWith('#'));
    return new Map(
      series.map((line) => [line.slice(0, line.lastIndexOf(' ')), Number(line.slice(line.lastIndexOf(' ') + 1))]),
    );
  }

  /** Any response of the API, as text. */
  async raw(path: string): Promise<{ readonly status: number; readonly text: string }> {
    const identity = this.#signer.sign({ subject: 'e2e', scopes: ['messages:read', 'cluster:read'] });
    const { status, body } = await request(`${this.url}${path}`, { headers: { [identityHeader]: identity } });
    return { status, text: typeof body === 'string' ? body : JSON.stringify(body) };
  }

  async #get<Schema extends z.ZodType>(schema: Schema, path: string): Promise<z.output<Schema>> {
    const identity = this.#signer.sign({ subject: 'e2e', scopes: ['messages:read', 'cluster:read'] });
    const { status, body } = await request(`${this.url}${path}`, { headers: { [identityHeader]: identity } });
    assert.equal(status, 200, `${this.name} ${path}: ${JSON.stringify(body)}`);
    return schema.parse(body);
  }
}

async function* messagesOf(chunks: AsyncIterable<Uint8Array>): AsyncGenerator<Message, void> {
  for await (const { event, data } of parseEventStream(chunks)) {
    if (event === 'message') yield messageSchema.parse(JSON.parse(data));
  }
}

/** The APIs of all nodes of a running cluster. */
export function nodeApis(cluster: Cluster, clock: Clock = systemClock): NodeApi[] {
  const key = readIdentityKey(join(cluster.dataDir, 'secrets/cluster.key'), 'node-identity');
  const signer = new IdentitySigner(key, 'node', clock);
  return cluster.nodes.map(({ name, http }) => new NodeApi(name, http, signer));
}

/** Publishes at one node after another, so that every log grows. BFFs send all publishes to one node. */
export function inTurn(nodes: readonly NodeApi[]): Pick<Client, 'publish'> {
  let turn = 0;
  return {
    async publish({ acks, timeoutMs, ...message }): Promise<Accepted> {
      const node = nodes[turn++ % nodes.length] ?? assert.fail('there are no nodes');
      const { results } = await node.publish({ messages: [message], acks, timeoutMs });
      return results[0] ?? assert.fail('there is no result');
    },
  };
}

/** Waits until all nodes have the same root, and returns it. */
export function untilRootsEqual(nodes: readonly NodeApi[], deadlineMs?: number): Promise<string> {
  return until(
    'all roots equal',
    async () => {
      const roots = await Promise.all(nodes.map((node) => node.root()));
      const [first] = roots;
      return first !== undefined && roots.every(({ root }) => root === first.root) && first.root;
    },
    deadlineMs,
  );
}

/**
 * Reads the same from every node while all have the same root, before and after. A client that has given up leaves a
 * request behind, which a busy node may carry out much later.
 */
export function readSettled<Found>(
  nodes: readonly NodeApi[],
  read: (node: NodeApi) => Promise<Found>,
  deadlineMs?: number,
): Promise<Found[]> {
  return until(
    'nothing changes while all nodes are read',
    async () => {
      const before = await untilRootsEqual(nodes, deadlineMs);
      const found = await Promise.all(nodes.map(read));
      return (await untilRootsEqual(nodes, deadlineMs)) === before && found;
    },
    deadlineMs,
  );
}
