import type { Readable } from 'node:stream';
import type { z } from 'zod';
import { readingPlace, splitCursor } from '../contracts/cursor.ts';
import { type ForgetRequest, type ForgetResponse, forgetResponseSchema } from '../contracts/forget.ts';
import { watermarksHeader } from '../contracts/headers.ts';
import { limits } from '../contracts/limits.ts';
import {
  type SchemaInfo,
  type SchemaResponse,
  type SetSchemaRequestInput,
  type SetSchemaResponse,
  schemaInfoSchema,
  schemaResponseSchema,
  schemasResponseSchema,
  setSchemaResponseSchema,
} from '../contracts/message-schema.ts';
import {
  type Comparison,
  comparisonSchema,
  type EraseRequestInput,
  type EraseResponse,
  eraseResponseSchema,
  type Fork,
  forksResponseSchema,
  type HeadsResponse,
  headsResponseSchema,
  type Member,
  type MembersResponse,
  type Message,
  type MessagesResponse,
  membersResponseSchema,
  messagesByIdResponseSchema,
  messagesResponseSchema,
  originRootResponseSchema,
  type PublishRequestInput,
  type PublishResponse,
  type PublishResult,
  publishResponseSchema,
  type SyncResponse,
  syncResponseSchema,
  type Topic,
  type TopicsResponse,
  topicSchema,
  topicsResponseSchema,
} from '../contracts/node-api.ts';
import { type MessageProof, messageProofSchema } from '../contracts/proof.ts';
import {
  type RepairReport,
  type RepairRequestInput,
  repairReportSchema,
  repairResponseMs,
} from '../contracts/repair.ts';
import { GrapevineError } from '../errors/grapevine-error.ts';
import type { Stoppable } from '../lifecycle.ts';
import type { Caller } from './caller.ts';
import { type Call, type CallResponse, type CallsOptions, ClusterCalls } from './cluster-calls.ts';
import {
  currentToken,
  type ErasureEvent,
  followErasures,
  followMessages,
  type MessageEvent,
  oneByOne,
  type StreamRequest,
} from './message-stream.ts';
import { OwnWrites } from './own-writes.ts';
import { QueueCalls } from './queue-calls.ts';
import { type Sighting, sightings } from './sightings.ts';
import { TopicChanges } from './topic-changes.ts';

export interface PageRequest {
  readonly limit: number;
  /** A complete cursor with watermarks, so that the page includes messages that arrived late and sort before it. */
  readonly after?: string | undefined;
  readonly before?: string | undefined;
  readonly direction?: 'forward' | 'backward';
  /** Filters by author, key and time: from `fromMs` (inclusive) to `untilMs` (exclusive), in milliseconds since 1970. */
  readonly author?: string | undefined;
  readonly key?: string | undefined;
  readonly fromMs?: number | undefined;
  readonly untilMs?: number | undefined;
  /** Only the newest message of each key, without keys that ended. */
  readonly newestPerKey?: boolean;
  /** A consistency token: the response includes everything that it covers. */
  readonly consistency?: string | undefined;
}

export interface SyncRequest {
  readonly since?: string | undefined;
  readonly topics?: readonly string[];
  /** Only messages that are the newest of their key. */
  readonly newestPerKey?: boolean;
  readonly limit: number;
  /** Whether the response includes the messages that were erased. */
  readonly erasures?: boolean | undefined;
  /** A consistency token: the response includes everything that it covers. */
  readonly consistency?: string | undefined;
}

export interface MessageStreamRequest extends StreamRequest {
  /** Only messages that are the newest of their key. */
  readonly newestPerKey?: boolean;
}

export interface PublishOrder extends PublishRequestInput {
  /** Whether it is an error if fewer than `acks` nodes have the messages in time. */
  readonly requireAcks?: boolean | undefined;
}

/** `acknowledged` is false if fewer than `acks` nodes had all messages in time. The messages are accepted, but not yet on enough nodes. */
export interface PublishOutcome extends Omit<PublishResponse, 'results'> {
  readonly results: readonly (PublishResult & { readonly idMayChange: boolean })[];
  readonly acknowledged: boolean;
}

/**
 * Number of further nodes to ask for a message that one node does not have. A new message takes a gossip round to reach all nodes. Ids are
 * content hashes, so every node that has the message returns the same one.
 */
const furtherNodesForMissing = 2;
/** Metrics of one node: about 20 KiB in practice. */
const maxMetricsBytes = 1024 * 1024;

/**
 * Client for the whole cluster; it works while at least one node is available. Each call goes to the less loaded of two random live nodes. If
 * that node is down or too far behind, the call is retried at another one; see `mayRetryElsewhere` for the rules.
 *
 * Every method throws `GrapevineError`: an error that a node returned is passed on. `UNAVAILABLE` with `retryAfterSeconds` means that no
 * node could be reached, `UPSTREAM_TIMEOUT` that the time ran out, and `UPSTREAM_FAILED` that the outcome is unknown or the response was
 * invalid.
 */
export class ClusterClient implements Stoppable {
  readonly name = 'cluster client';
  readonly queues: QueueCalls;
  readonly #calls: ClusterCalls;
  readonly #writes = new OwnWrites();

  constructor(options: CallsOptions) {
    this.#calls = new ClusterCalls(options);
    this.queues = new QueueCalls(this.#calls);
  }

  /** Publishes and erasures that have ended so far. `TopicChanges` needs their number from before a read. */
  get writes(): number {
    return this.#writes.count;
  }

  /**
   * One node accepts all messages, in order, or none; others may receive them in parts.
   * Retries at another node only if the first one certainly did not store them, or if every
   * message has an idempotency key. Publishes with the same key go to the same node while it is available, from every BFF, so that two nodes
   * rarely accept the same key at the same time. With `affinity`, all requests with the same text do.
   *
   * With `requireAcks`, throws `TOO_FEW_COPIES` instead of returning an outcome that is not acknowledged. The messages are stored then, so each
   * needs an idempotency key that makes the retry safe.
   */
  async publish(
    caller: Caller,
    { requireAcks = false, ...request }: PublishOrder,
    affinity?: string,
  ): Promise<PublishOutcome> {
    const repeatable = request.messages.every(({ idempotencyKey }) => idempotencyKey !== undefined);
    if (requireAcks && !repeatable) {
      const message = 'requireAcks: expected an idempotency key for every message, so that a retry is safe.';
      throw new GrapevineError('INVALID_ARGUMENT', message);
    }
    const firstKey = request.messages.find(({ idempotencyKey }) => idempotencyKey !== undefined)?.idempotencyKey;
    const preferred = affinity ?? (firstKey === undefined ? undefined : `${caller.identity.subject}\0${firstKey}`);
    const { acks = 1, timeoutMs } = request;
    const { body, status } = await this.#write(
      this.#calls.call(caller, publishResponseSchema, {
        method: 'POST',
        path: '/v1/messages',
        ...(preferred === undefined ? {} : { affinity: preferred }),
        body: JSON.stringify(request),
        repeatable,
        // A publish with one ack does not wait for other nodes.
        waitsMs: acks > 1 ? (timeoutMs ?? 5_000) : 0,
        group: `${acks} ${acks > 1 ? timeoutMs : ''} ${firstKey === undefined ? '' : 'with keys'}`,
      }),
      request.messages.map(({ topic }) => topic),
    );
    const results = body.results.map((result, i) => {
      // Older nodes do not send this field.
      const hasKey = request.messages[i]?.idempotencyKey !== undefined;
      return { ...result, idMayChange: result.idMayChange ?? hasKey };
    });
    const acknowledged = status === 201;
    if (requireAcks && !acknowledged) {
      const heldBy = Math.min(...results.map((result) => result.heldBy));
      throw new GrapevineError('TOO_FEW_COPIES', `Expected copies on ${acks} nodes, found ${heldBy} in time.`);
    }
    return { results, token: body.token, acknowledged };
  }

  /** Returns topics in byte order of their names, starting after the name `after`. */
  async topics(
    caller: Caller,
    page: { readonly limit: number; readonly after?: string | undefined; readonly consistency?: string | undefined },
  ): Promise<TopicsResponse> {
    const path = `/v1/topics${queryOf({ ...page })}`;
    return (await this.#calls.call(caller, topicsResponseSchema, { method: 'GET', path, prefers: this.#nodeWith() }))
      .body;
  }

  /** Returns a topic; `undefined` if it has no messages. */
  async topic(caller: Caller, name: string, consistency?: string): Promise<Topic | undefined> {
    const path = `/v1/topics/${encodeURIComponent(name)}${queryOf({ consistency })}`;
    return (await this.#calls.find(caller, topicSchema, { method: 'GET', path, prefers: this.#nodeWith(name) })).body;
  }

  /** Returns one page of a topic, in topic order for both directions. */
  async messages(
    caller: Caller,
    topic: string,
    { newestPerKey = false, ...page }: PageRequest,
  ): Promise<MessagesResponse> {
    const after = page.after === undefined ? undefined : readingPlace(page.after);
    const before = page.before === undefined ? undefined : splitCursor(page.before);
    const query = queryOf({ ...page, after: after?.position, before: before?.position });
    const { body } = await this.#calls.call(caller, messagesResponseSchema, {
      method: 'GET',
      path: `/v1/topics/${encodeURIComponent(topic)}/${newestPerKey ? 'state' : 'messages'}${query}`,
      // A header, because older nodes reject unknown query parameters.
      headers: { [watermarksHeader]: after?.watermarks ?? '' },
      prefers: this.#nodeWith(topic),
    });
    return body;
  }

  /**
   * Returns one item per id, in the order of `ids`, which has at most `limits.idsPerRead` entries. An item is `undefined` if none of the
   * nodes asked has the message, and an `ERASED` error if only its hash is left. With `consistency`, no covered message is reported as
   * missing; throws `NOT_YET` instead.
   */
  async messagesByIds(
    caller: Caller,
    ids: readonly string[],
    consistency?: string,
  ): Promise<readonly (Message | Error | undefined)[]> {
    const found = new Map<string, Message>();
    const erased = new Set<string>();
    const search = this.#searchNodes(consistency, async (token, avoid, waitMs) => {
      const missing = ids.filter((id) => !found.has(id));
      const { node, body } = await this.#calls.call(caller, messagesByIdResponseSchema, {
        method: 'GET',
        path: `/v1/messages${queryOf({ ids: missing.join(','), consistency: token, waitMs })}`,
        avoid,
      });
      for (const message of body.items) if (message !== null) found.set(message.id, message);
      for (const id of body.erased) erased.add(id);
      return { node, complete: ids.every((id) => found.has(id)) };
    });
    await search.catch((error: unknown) => {
      // Another node could still have the bodies, but it does not respond.
      if (!ids.every((id) => found.has(id) || erased.has(id))) throw error;
    });
    const missing = (id: string): Error | undefined =>
      erased.has(id) ? new GrapevineError('ERASED', `Message ${id} has been erased.`) : undefined;
    return ids.map((id) => found.get(id) ?? missing(id));
  }

  /**
   * Returns the message with this id; `undefined` if none of the nodes asked has it. Throws `ERASED` if only its hash is left, and
   * `NOT_YET` like `messagesByIds`.
   */
  async message(caller: Caller, id: string, consistency?: string): Promise<Message | undefined> {
    const [message] = await this.messagesByIds(caller, [id], consistency);
    if (message instanceof Error) throw message;
    return message;
  }

  /**
   * Returns the proof that the message is in its origin's signed log; `undefined` if none of the nodes asked has the message. The proof of an
   * erased message has no entry. Throws `NOT_YET` like `messagesByIds`.
   */
  async proof(caller: Caller, id: string, consistency?: string): Promise<MessageProof | undefined> {
    let proof: MessageProof | undefined;
    await this.#searchNodes(consistency, async (token, avoid, waitMs) => {
      const { node, body } = await this.#calls.find(caller, messageProofSchema, {
        method: 'GET',
        path: `/v1/messages/${encodeURIComponent(id)}/proof${queryOf({ consistency: token, waitMs })}`,
        avoid,
      });
      proof = body;
      return { node, complete: body !== undefined };
    });
    return proof;
  }

  /**
   * Calls `ask` for several nodes until one returns all of the data, which must be the same on every node that has it. Finally asks a node that has
   * everything that `consistency` covers, because only such a node can report data as missing. If other nodes cannot be reached, this last
   * request does not wait for their data.
   */
  async #searchNodes(
    consistency: string | undefined,
    ask: (
      token: string | undefined,
      avoid: ReadonlySet<string>,
      waitMs?: number,
    ) => Promise<{ node: string; complete: boolean }>,
  ): Promise<void> {
    const asked = new Set<string>();
    for (let further = 0; further <= furtherNodesForMissing; further++) {
      if (further > 0 && !this.#calls.hasOthers(asked)) break;
      try {
        const { node, complete } = await ask(undefined, asked);
        if (complete) return;
        asked.add(node);
      } catch (error) {
        const isUnavailable = error instanceof GrapevineError && error.code === 'UNAVAILABLE';
        if (!isUnavailable || consistency === undefined || asked.size === 0) throw error;
        await ask(consistency, new Set(), 0);
        return;
      }
    }
    if (consistency !== undefined) await ask(consistency, new Set());
  }

  /**
   * Erases messages on all nodes, all of `ids` or none. Reads with the returned token do not return them any more. Throws `NOT_FOUND` if none of
   * the nodes asked has all of them, or the caller may not erase them.
   */
  async erase(caller: Caller, request: EraseRequestInput): Promise<EraseResponse> {
    const erased = await this.#findAtNodes(caller, eraseResponseSchema, {
      method: 'POST',
      path: '/v1/erasures',
      body: JSON.stringify(request),
      // Erasing twice has the same result.
      repeatable: true,
      waitsMs: (request.acks ?? 1) > 1 ? (request.timeoutMs ?? 5_000) : 0,
    }).finally(() => this.#writes.add({ node: undefined, atMs: this.#calls.clock.monotonicMs() }));
    if (erased !== undefined) return erased;
    const which = request.ids.length === 1 ? `message ${request.ids[0]}` : 'one of these messages';
    throw new GrapevineError('NOT_FOUND', `There is no ${which} that this caller may erase.`);
  }

  /**
   * Sets or removes the schema of a topic pattern, at a node that has everything that `consistency` covers, such as the previous version.
   * Throws `SCHEMA_INVALID`, `SCHEMA_INCOMPATIBLE`, or `NOT_FOUND` if there is none to remove.
   */
  async setSchema(caller: Caller, request: SetSchemaRequestInput, consistency?: string): Promise<SetSchemaResponse> {
    const changed = await this.#findAtNodes(caller, setSchemaResponseSchema, {
      method: 'POST',
      path: `/v1/schemas${queryOf({ consistency })}`,
      body: JSON.stringify(request),
      // Setting a schema twice has the same result.
      repeatable: true,
      waitsMs: (request.acks ?? 1) > 1 ? (request.timeoutMs ?? 5_000) : 0,
    });
    if (changed !== undefined) return changed;
    throw new GrapevineError('NOT_FOUND', `There is no schema for ${request.pattern}.`);
  }

  /** Returns the schemas that cover a topic which the caller may read or write, in byte order of their patterns. */
  async schemas(caller: Caller, consistency?: string): Promise<readonly SchemaInfo[]> {
    const path = `/v1/schemas${queryOf({ consistency })}`;
    return (await this.#findAtNodes(caller, schemasResponseSchema, { method: 'GET', path }))?.items ?? [];
  }

  /** Returns the schema for a pattern, or the one that applies to a topic; `undefined` if there is none. */
  async schema(caller: Caller, pattern: string, consistency?: string): Promise<SchemaResponse | undefined> {
    const path = `${schemaPath(pattern)}${queryOf({ consistency })}`;
    return this.#findAtNodes(caller, schemaResponseSchema, { method: 'GET', path });
  }

  /** Checks a message body with the schema that `schema` returns, and returns that schema. Throws `SCHEMA_MISMATCH` or `NOT_FOUND`. */
  async checkBody(caller: Caller, pattern: string, body: string): Promise<SchemaInfo> {
    const matched = await this.#findAtNodes(caller, schemaInfoSchema, {
      method: 'POST',
      path: `${schemaPath(pattern)}/check`,
      body: JSON.stringify({ body }),
      repeatable: true,
    });
    if (matched !== undefined) return matched;
    throw new GrapevineError('NOT_FOUND', `No schema applies to ${pattern}.`);
  }

  /** Returns entries that `since` does not cover, in order for each origin. */
  async sync(caller: Caller, request: SyncRequest): Promise<SyncResponse> {
    const { topics = [], erasures = false, newestPerKey = false, ...rest } = request;
    const lists = {
      topics: topics.length === 0 ? undefined : topics.join(','),
      erasures: erasures ? 'true' : undefined,
      newestPerKey: newestPerKey ? 'true' : undefined,
    };
    const path = `/v1/sync${queryOf({ ...rest, ...lists })}`;
    return this.#get(caller, syncResponseSchema, path);
  }

  /**
   * Returns messages as they arrive. If the node fails, another one continues from the last token, without gaps or duplicates. Without
   * `since`, starts with new messages. With `newestPerKey`, leaves out messages that are not the newest of their key. Ends when
   * `caller.signal` is aborted or the consumer returns. Throws if no node can be reached for `requestTimeoutMs`.
   */
  stream(caller: Caller, request: MessageStreamRequest): AsyncGenerator<MessageEvent, void, undefined> {
    return oneByOne(this.streamBatches(caller, request));
  }

  /** Returns the same messages as `stream`, but those that arrive together in one list. */
  streamBatches(
    caller: Caller,
    { newestPerKey = false, ...request }: MessageStreamRequest,
  ): AsyncGenerator<readonly MessageEvent[], void, undefined> {
    return followMessages(this.#calls, caller, request, newestPerKey);
  }

  /** Returns a token that covers everything that a live node has, to start a stream from. */
  currentToken(signal?: AbortSignal): Promise<string> {
    return currentToken(this.#calls, signal);
  }

  /** Returns erasures as they are requested, like `stream`. After a change of node, some can be repeated. */
  erasures(
    caller: Caller,
    request: { readonly topic?: string | undefined; readonly since?: string | undefined },
  ): AsyncGenerator<ErasureEvent, void, undefined> {
    return oneByOne(followErasures(this.#calls, caller, request));
  }

  /** Follows changes of topics until it is stopped. One instance per process is enough. See `TopicChanges` for `closesAfterMs`. */
  followChanges(closesAfterMs?: number): TopicChanges {
    return new TopicChanges(this.#calls, this.#writes, closesAfterMs);
  }

  /** Returns the members that one live node knows; that node comes first. */
  async members(caller: Caller): Promise<MembersResponse> {
    return this.#get(caller, membersResponseSchema, '/v1/members');
  }

  /** Returns the member record of the node `nodeName`, as that node itself reports it. */
  async member(caller: Caller, nodeName: string): Promise<Member> {
    const { body } = await this.#calls.call(caller, membersResponseSchema, {
      method: 'GET',
      path: '/v1/members',
      node: nodeName,
    });
    const own = body.members.find(({ name }) => name === nodeName);
    if (own !== undefined && body.self === nodeName) return own;
    throw otherNode(nodeName, body.self);
  }

  /** Returns the heads of the node `nodeName`. */
  async heads(caller: Caller, nodeName: string): Promise<HeadsResponse> {
    const response = await this.#calls.call(caller, headsResponseSchema, {
      method: 'GET',
      path: '/v1/heads',
      node: nodeName,
    });
    if (response.body.node === nodeName) return response.body;
    throw otherNode(nodeName, response.body.node);
  }

  /** Returns the root, in hex, over the first `size` entries of the origin's log on `nodeName`; `undefined` if the node has fewer entries. */
  async rootAt(caller: Caller, nodeName: string, origin: string, size: number): Promise<string | undefined> {
    const response = await this.#calls.find(caller, originRootResponseSchema, {
      method: 'GET',
      path: `/v1/origins/${encodeURIComponent(origin)}/root${queryOf({ size })}`,
      node: nodeName,
    });
    return response.body?.root;
  }

  /** Returns all forks that the node `nodeName` has recorded, open ones first. */
  async forks(caller: Caller, nodeName: string): Promise<readonly Fork[]> {
    const call = { method: 'GET', path: '/v1/forks', node: nodeName } as const;
    return (await this.#calls.call(caller, forksResponseSchema, call)).body.forks;
  }

  /** Returns the metrics of the node `nodeName` in the Prometheus text format. The caller limits the time with `signal`. */
  async metrics(nodeName: string, signal: AbortSignal): Promise<string> {
    const body = await this.#calls.openAt(this.#calls.self, nodeName, '/metrics', signal);
    return readBounded(body, maxMetricsBytes);
  }

  /** Returns the names of the known nodes, without a request. */
  nodeNames(): readonly string[] {
    return this.#calls.names();
  }

  /** Reports the messages of a topic as soon as each node shows them; see `sightings`. */
  async sightings(caller: Caller, topic: string): Promise<AsyncGenerator<Sighting, void, undefined>> {
    const { members } = await this.members(caller);
    const counted = members.filter(({ state }) => state !== 'left').slice(0, limits.acks);
    const names = counted.map(({ name }) => name);
    return sightings(this.#calls, caller, names, topic);
  }

  /** Compares two nodes by their names. Node `a` does the comparison and verifies the signatures of `b`. */
  async compare(caller: Caller, a: string, b: string): Promise<Comparison> {
    const response = await this.#calls.call(caller, comparisonSchema, {
      method: 'GET',
      path: `/v1/compare${queryOf({ peer: b })}`,
      node: a,
    });
    return response.body;
  }

  /** Makes the node `nodeName` check its stored data immediately and repair damage. */
  async repair(caller: Caller, nodeName: string, request: RepairRequestInput): Promise<RepairReport> {
    const response = await this.#calls.call(caller, repairReportSchema, {
      method: 'POST',
      path: '/v1/repair',
      body: JSON.stringify(request),
      node: nodeName,
      repeatable: true,
      waitsMs: repairResponseMs,
    });
    if (response.body.node === nodeName) return response.body;
    throw otherNode(nodeName, response.body.node);
  }

  /** Makes the node `nodeName` forget a member; it tells the others. Throws `NODE_ALIVE` if the member is not gone. */
  async forget(caller: Caller, nodeName: string, request: ForgetRequest): Promise<ForgetResponse> {
    const response = await this.#calls.call(caller, forgetResponseSchema, {
      method: 'POST',
      path: '/v1/forget',
      body: JSON.stringify(request),
      node: nodeName,
      repeatable: true,
    });
    return response.body;
  }

  /** For readiness checks. Throws `UNAVAILABLE` if no node responds, and `INTERNAL_AUTH_FAILED` if nodes do not accept this service. */
  async requireReachable(): Promise<void> {
    await this.#calls.requireReachable();
  }

  async stop(): Promise<void> {
    await this.#calls.stop();
  }

  /**
   * Asks further nodes if one responds with `NOT_FOUND`: it may not have the data yet, or be of a release without this path. Returns `undefined`
   * if all do.
   */
  async #findAtNodes<Schema extends z.ZodType>(
    caller: Caller,
    schema: Schema,
    call: Omit<Call, 'avoid'>,
  ): Promise<z.output<Schema> | undefined> {
    const asked = new Set<string>();
    for (let further = 0; further <= furtherNodesForMissing; further++) {
      if (further > 0 && !this.#calls.hasOthers(asked)) break;
      const { node, body } = await this.#calls.find(caller, schema, { ...call, avoid: asked });
      if (body !== undefined) return body;
      asked.add(node);
    }
    return undefined;
  }

  /** Remembers a write to these topics, whatever came of it. */
  async #write<Body>(call: Promise<CallResponse<Body>>, topics: readonly string[]): Promise<CallResponse<Body>> {
    let node: string | undefined;
    try {
      const response = await call;
      ({ node } = response);
      return response;
    } finally {
      this.#writes.add({ node, atMs: this.#calls.clock.monotonicMs() }, topics);
    }
  }

  /** The node to read a topic from, or all topics, so that clients see what they have just written. */
  #nodeWith(topic?: string): string | undefined {
    return this.#writes.nodeWith(topic, this.#calls.clock.monotonicMs());
  }

  async #get<Schema extends z.ZodType>(caller: Caller, schema: Schema, path: string): Promise<z.output<Schema>> {
    const response = await this.#calls.call(caller, schema, { method: 'GET', path });
    return response.body;
  }
}

/** The error if another node responds at the address of the expected one. */
function otherNode(expected: string, found: string): GrapevineError {
  return new GrapevineError('UPSTREAM_FAILED', `Expected the node ${expected}, but ${found} responded.`);
}

async function readBounded(body: Readable, maxBytes: number): Promise<string> {
  const chunks: Buffer[] = [];
  let bytes = 0;
  for await (const chunk of body as AsyncIterable<Buffer>) {
    bytes += chunk.length;
    if (bytes > maxBytes) throw new GrapevineError('UPSTREAM_FAILED', `The response has more than ${maxBytes} bytes.`);
    chunks.push(chunk);
  }
  return Buffer.concat(chunks).toString();
}

function schemaPath(pattern: string): string {
  return `/v1/schemas/${encodeURIComponent(pattern)}`;
}

/** Returns a query such as `?a=1&b=2` with all defined values. */
function queryOf(values: Readonly<Record<string, string | number | undefined>>): string {
  const query = new URLSearchParams();
  for (const [name, value] of Object.entries(values)) if (value !== undefined) query.set(name, String(value));
  return query.size === 0 ? '' : `?${query.toString()}`;
}
