import type { Readable } from 'node:stream';
import type { MessageProof } from '@grapevine/shared/contracts/cluster/proof.ts';
import type { Connectivity } from '@grapevine/shared/contracts/edge/connectivity.ts';
import { watermarksHeader } from '@grapevine/shared/contracts/headers.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import type { Message } from '@grapevine/shared/contracts/messages/message.ts';
import type { PublishRequestInput, PublishResponse } from '@grapevine/shared/contracts/messages/publish.ts';
import type { PublishIfOrder, PublishIfResponse } from '@grapevine/shared/contracts/messages/publish-if.ts';
import type { Member, MessagesResponse } from '@grapevine/shared/contracts/node-api.ts';
import {
  type OperationName,
  type Operations,
  operations,
  type RequestOf,
  type ResponseOf,
} from '@grapevine/shared/contracts/operations.ts';
import { requireCursor } from '@grapevine/shared/contracts/positions/client-positions.ts';
import { readingPlace, splitCursor } from '@grapevine/shared/contracts/positions/cursor.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { hasScope } from '@grapevine/shared/identity/identity.ts';
import { timeoutSignal } from '@grapevine/shared/ports/clock.ts';
import type { Stoppable } from '@grapevine/shared/process/lifecycle.ts';
import type { Caller } from './caller.ts';
import { clusterSource, type FeedSource } from './feeds/feed-source.ts';
import { Feeds, type FeedsOptions, type MessagesRequest } from './feeds/feeds.ts';
import { PulledEvents } from './feeds/pulled-events.ts';
import type { ErasureEvent, MessageEvent, SubscriptionRequest } from './feeds/subscription.ts';
import { type CallResponse, hasAllKeys } from './nodes/call.ts';
import { type CallsOptions, ClusterCalls } from './nodes/cluster-calls.ts';
import { publishAffinity } from './nodes/node-directory.ts';
import { foundIn } from './nodes/responses.ts';
import { ofOne } from './of-one.ts';
import { JobWatches } from './queues/job-watches.ts';
import { QueueCalls } from './queues/queue-calls.ts';
import { RelayCalls } from './relay-calls.ts';
import { OwnWrites } from './streams/own-writes.ts';
import { type Sighting, sightings } from './streams/sightings.ts';
import { TopicChanges } from './streams/topic-changes.ts';

/** Operations for which the caller names no node, and which need no method of their own. */
type ClusterOperation = Exclude<
  { [Name in OperationName]: Operations[Name]['node'] extends 'named' ? never : Name }[OperationName],
  'publishIf'
>;

/**
 * A request for one page. `after` is a complete cursor with watermarks, so that the page also includes messages that
 * arrived late and sort before the cursor.
 */
export interface PageRequest extends Omit<RequestOf<'readPage'>, 'topic'> {
  /** Only the newest message of each key. A key that has ended is left out. */
  readonly newestPerKey?: boolean;
}

export interface PublishOrder extends PublishRequestInput {
  /** Whether it is an error if fewer than `acks` nodes have the messages in time. */
  readonly requireAcks?: boolean | undefined;
}

/**
 * `acknowledged` is false if fewer than `acks` nodes had all messages in time. The messages are accepted, but not yet
 * on enough nodes.
 */
export interface PublishOutcome extends PublishResponse {
  readonly acknowledged: boolean;
}

/** Limits for the pause of an import. They are few, because publishes with different limits share no batch. */
const pauseStepsMs = [limits.importPauseMs, 1_000, 250];

/** Metrics of one node: about 20 KiB in practice. */
const maxMetricsBytes = 1024 * 1024;

interface ViewOfPeers {
  /** The members that the node considers dead. */
  readonly deadPeers: readonly string[];
  /** The members whose name the node also hears from a second running process. */
  readonly contestedNames: readonly string[];
}

/**
 * Client for the whole cluster; the client works while at least one node is available. Each call goes to one of the
 * nodes that `NodeHealth` ranks best. `Search` decides when a call is retried at another node.
 *
 * Every method throws `GrapevineError`: an error that a node returned is passed on. `UNAVAILABLE` with
 * `retryAfterSeconds` means that no node could be reached, `OVERLOADED` that the nodes are busy, `UPSTREAM_TIMEOUT`
 * that the time ran out, and `UPSTREAM_FAILED` that the outcome is unknown or the response was invalid.
 */
export class ClusterClient implements Stoppable {
  readonly name = 'cluster client';
  /** The subscriptions of this process. */
  readonly feeds: Feeds;
  /** For signals and presence. */
  readonly relays: RelayCalls;
  /** The states and results of single jobs. */
  readonly jobs: JobWatches;
  readonly #source: FeedSource;
  readonly #queues: QueueCalls;
  readonly #calls: ClusterCalls;
  readonly #writes = new OwnWrites();

  constructor(options: CallsOptions & Pick<FeedsOptions, 'maxSubscriptions' | 'quotas'>) {
    this.#calls = new ClusterCalls(options);
    this.#queues = new QueueCalls(this.#calls);
    this.jobs = new JobWatches(this.#queues, this.#calls.clock, this.#calls.self.identity.subject, options.quotas);
    this.relays = new RelayCalls(this.#calls);
    this.#source = clusterSource(this.#calls);
    this.feeds = new Feeds({ ...options, source: this.#source });
  }

  /**
   * The number of publishes and erasures that have ended so far. Read this number before a read whose response is
   * cached: `TopicChanges` then knows which writes came later.
   */
  get writes(): number {
    return this.#writes.count;
  }

  /** Calls an operation at the node that the table of operations chooses, and retries it as far as the table allows. */
  async call<Name extends ClusterOperation>(
    caller: Caller,
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ResponseOf<Name>> {
    const choice = operations[name].node;
    if (choice === 'owner') return this.#queues.callOwner(caller, name, request);
    if (choice === 'withQueues') return (await this.#queues.call(caller, undefined, name, request)).body;
    const followsWrites = choice === 'lastWriter' || choice === 'lastWriterWithData';
    const prefers = followsWrites ? this.#lastWriter((request as { topic?: string }).topic) : undefined;
    // Erasures of the same messages at several nodes would write a record each, which all nodes have to apply.
    const affinity = name === 'erase' ? publishAffinity : undefined;
    const options = { prefers, affinity, ...(name === 'readOverview' && { rest: restOfOverview }) };
    return foundIn((await this.#calls.call(caller, name, request, options)).body);
  }

  /** Like `call`, but returns `undefined` instead of throwing `NOT_FOUND`. */
  async find<Name extends ClusterOperation>(
    caller: Caller,
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ResponseOf<Name> | undefined> {
    try {
      return await this.call(caller, name, request);
    } catch (error) {
      if (error instanceof GrapevineError && error.code === 'NOT_FOUND') return undefined;
      throw error;
    }
  }

  /**
   * Calls an operation only at the node `nodeName`. Throws `UPSTREAM_FAILED` if the response names another node as its
   * `node`.
   */
  async callAt<Name extends OperationName>(
    caller: Caller,
    nodeName: string,
    name: Name,
    request: RequestOf<Name>,
  ): Promise<ResponseOf<Name>> {
    const body = foundIn((await this.#calls.call(caller, name, request, { node: nodeName })).body);
    const { node = nodeName } = body as { readonly node?: string };
    if (node === nodeName) return body;
    throw otherNode(nodeName, node);
  }

  /**
   * One node accepts all messages, in order, or none; other nodes may receive the messages in parts. Retries at another
   * node only if the first node certainly did not store the messages, or if every message has an idempotency key.
   *
   * All publishes go to the same node while that node is available, from every BFF. The publishes can then share
   * requests and segments, keep their order, and two nodes rarely accept the same key at the same time. With
   * `affinity`, that text chooses the node instead. Publishes leave a node that fails or is slow. If the node is only
   * busy, publishes get `OVERLOADED` instead.
   *
   * With `requireAcks`, throws `TOO_FEW_COPIES` instead of returning an outcome that is not acknowledged. The messages
   * are stored then, so each needs an idempotency key that makes the retry safe.
   */
  async publish(
    caller: Caller,
    { requireAcks = false, ...request }: PublishOrder,
    affinity = publishAffinity,
  ): Promise<PublishOutcome> {
    if (requireAcks && !hasAllKeys(request)) {
      const message = 'requireAcks: expected an idempotency key for every message, so that a retry is safe.';
      throw new GrapevineError('INVALID_ARGUMENT', message);
    }
    const hasKeys = request.messages.some(({ idempotencyKey }) => idempotencyKey !== undefined);
    const { acks = 1 } = request;
    const pauseMs = this.#longestPauseMs(caller);
    if (acks === 1 && pauseMs < limits.importPauseMs) {
      request.timeoutMs = Math.min(request.timeoutMs ?? pauseMs, pauseMs);
    }
    // A batch takes as long as its slowest publish, so only similar publishes share a batch. Publishes with idempotency
    // keys are batched separately, because a publish that repeats a key may have to wait for the original publish.
    const group = `${acks} ${acks > 1 ? request.timeoutMs : pauseMs} ${hasKeys}`;
    const isLoose = !hasKeys && affinity === publishAffinity;
    const topics = request.messages.map(({ topic }) => topic);
    let response: CallResponse<PublishResponse | GrapevineError> | undefined;
    try {
      response = await this.#calls.call(caller, 'publish', request, { affinity, isLoose, group });
    } finally {
      this.#wrote(response?.node, topics);
    }
    const { results, token } = foundIn(response.body);
    const acknowledged = response.status === 201;
    if (requireAcks && !acknowledged) {
      const heldBy = Math.min(...results.map((result) => result.heldBy));
      throw new GrapevineError('TOO_FEW_COPIES', `Expected copies on ${acks} nodes, found ${heldBy} in time.`);
    }
    return { results, token, acknowledged };
  }

  /**
   * Stores a message if `newest` is the newest message of its key, and throws `KEY_CHANGED` otherwise. After an error
   * with a status of 500 or more, the message may be stored: only a retry with the same idempotency key can tell.
   */
  async publishIf(caller: Caller, request: PublishIfOrder): Promise<PublishIfResponse> {
    let response: CallResponse<PublishIfResponse> | undefined;
    try {
      response = await ofOne(this.#queues.publishIf(caller, request));
      return response.body;
    } finally {
      this.#wrote(response?.node, [request.message.topic]);
    }
  }

  /** Returns one page of a topic, in topic order for both directions. */
  async messages(
    caller: Caller,
    topic: string,
    { newestPerKey = false, ...page }: PageRequest,
  ): Promise<MessagesResponse> {
    if (page.after !== undefined) requireCursor('after', page.after);
    if (page.before !== undefined) requireCursor('before', page.before);
    const after = page.after === undefined ? undefined : readingPlace(page.after);
    const before = page.before === undefined ? undefined : splitCursor(page.before);
    const request = { ...page, topic, after: after?.position, before: before?.position };
    const { body } = await this.#calls.call(caller, newestPerKey ? 'readState' : 'readPage', request, {
      headers: { [watermarksHeader]: after?.watermarks ?? '' },
      prefers: this.#lastWriter(topic),
    });
    return foundIn(body);
  }

  /**
   * Returns one item per id, in the order of `ids`, which has at most `limits.idsPerRead` entries. An item is
   * `undefined` if none of the nodes asked has the message, and an `ERASED` error if only its hash is left. With
   * `consistency`, no covered message is reported as missing; throws `NOT_YET` instead.
   */
  async messagesByIds(
    caller: Caller,
    ids: readonly string[],
    consistency?: string,
  ): Promise<readonly (Message | Error | undefined)[]> {
    const found = new Map<string, Message>();
    const erased = new Set<string>();
    const search = this.#lookUp(caller, 'readMessages', { ids: [...ids], consistency }, (body) => {
      const response = foundIn(body);
      for (const message of response.items) if (message !== null) found.set(message.id, message);
      for (const id of response.erased) erased.add(id);
      const missing = ids.filter((id) => !found.has(id));
      return missing.length === 0 ? undefined : { ids: missing };
    });
    await search.catch((error: unknown) => {
      // Another node could still have the bodies of erased messages, but that node does not respond. If every message
      // was found or reported as erased, the result is good enough without it.
      if (!ids.every((id) => found.has(id) || erased.has(id))) throw error;
    });
    const missing = (id: string): Error | undefined =>
      erased.has(id) ? new GrapevineError('ERASED', `Message ${id} has been erased.`) : undefined;
    return ids.map((id) => found.get(id) ?? missing(id));
  }

  /**
   * Returns the message with this id; `undefined` if none of the nodes asked has it. Throws `ERASED` if only its hash
   * is left, and `NOT_YET` like `messagesByIds`.
   */
  async message(caller: Caller, id: string, consistency?: string): Promise<Message | undefined> {
    const [message] = await this.messagesByIds(caller, [id], consistency);
    if (message instanceof Error) throw message;
    return message;
  }

  /**
   * Returns the proof that the message is in its origin's signed log; `undefined` if none of the nodes asked has the
   * message. The proof of an erased message has no entry. Throws `NOT_YET` like `messagesByIds`.
   */
  async proof(caller: Caller, id: string, consistency?: string): Promise<MessageProof | undefined> {
    let proof: MessageProof | undefined;
    await this.#lookUp(caller, 'proveMessage', { id, consistency }, (body) => {
      if (body instanceof GrapevineError) return {};
      proof = body;
      return undefined;
    });
    return proof;
  }

  /**
   * Passes the responses of several nodes to `take`, until `take` finds nothing missing; see `CallOptions.rest`. A
   * response is used only if its node has caught up with the token `consistency`, because a node that is behind may be
   * missing a message, or its erasure. The lookup waits for a node to catch up only if no node has responded.
   */
  async #lookUp<Name extends 'readMessages' | 'proveMessage'>(
    caller: Caller,
    name: Name,
    request: RequestOf<Name> & { readonly consistency: string | undefined },
    take: (body: ResponseOf<Name> | GrapevineError) => object | undefined,
  ): Promise<void> {
    let hasResponse = false;
    const rest = (body: ResponseOf<Name> | GrapevineError): object | undefined => {
      const missing = take(body);
      hasResponse = true;
      return missing && { ...missing, waitMs: 0 };
    };
    try {
      await this.#calls.call(caller, name, { ...request, waitMs: 0 }, { rest });
    } catch (error) {
      const code = error instanceof GrapevineError ? error.code : undefined;
      const isUnreached = code === 'UNAVAILABLE' || code === 'OVERLOADED';
      if (request.consistency === undefined || (code !== 'NOT_YET' && !isUnreached)) throw error;
      if (hasResponse) return;
      if (isUnreached) throw error;
      await this.#calls.call(caller, name, request, { rest, further: 0 });
    }
  }

  /**
   * Erases messages on all nodes, all of `ids` or none. Reads with the returned token do not return the messages any
   * more. Throws `NOT_FOUND` if none of the nodes asked has all the messages, or the caller may not erase them. With
   * `consistency`, no covered message is reported as missing; throws `NOT_YET` instead.
   */
  async erase(caller: Caller, request: RequestOf<'erase'>): Promise<ResponseOf<'erase'>> {
    // The consistency token is needed only if the erasure depends on other versions of a key (other messages with that
    // key): with `allVersions`, or for a caller without `messages:erase`. Other erasures are first sent without the
    // token, so that they do not wait for a node that is behind.
    const hasVersions = request.allVersions === true || !hasScope(caller.identity, 'messages:erase');
    try {
      const consistency = hasVersions ? request.consistency : undefined;
      const erased = await this.find(caller, 'erase', { ...request, consistency });
      if (erased !== undefined) return erased;
      if (consistency !== request.consistency) {
        // All nodes that were asked may have been behind, so ask once more with the consistency token.
        const { body } = await this.#calls.call(caller, 'erase', request, { further: 0, affinity: publishAffinity });
        if (!(body instanceof GrapevineError)) return body;
      }
    } finally {
      this.#wrote(undefined);
    }
    const which = request.ids.length === 1 ? `message ${request.ids[0]}` : 'one of these messages';
    throw new GrapevineError('NOT_FOUND', `There is no ${which} that this caller may erase.`);
  }

  /**
   * Returns the messages of a subscription one by one; see `Feeds`. Ends when `caller.signal` is aborted or the
   * consumer returns.
   */
  stream({ identity, signal }: Caller, request: MessagesRequest): PulledEvents<MessageEvent> {
    return new PulledEvents((sink) => this.feeds.messages(identity, request, sink), signal);
  }

  /** Returns erasures as they are requested, like `stream`. After a change of node, some can be repeated. */
  erasures({ identity, signal }: Caller, request: SubscriptionRequest): PulledEvents<ErasureEvent> {
    return new PulledEvents((sink) => this.feeds.erasures(identity, request, sink), signal);
  }

  /**
   * Returns a token that covers everything that a live node has, to start a subscription from. Concurrent calls share a
   * request.
   */
  currentToken(): Promise<string> {
    return this.#source.currentToken();
  }

  /**
   * Follows changes of topics until it is stopped. One instance per process is enough. See `TopicChanges` for
   * `closesAfterMs`.
   */
  followChanges(closesAfterMs?: number): TopicChanges {
    return new TopicChanges(this.#calls, this.#writes, closesAfterMs);
  }

  /**
   * Returns the member record of the node `nodeName`, as that node reports it, and what that node has noticed about the
   * other members.
   */
  async member(caller: Caller, nodeName: string): Promise<Member & ViewOfPeers> {
    const body = await this.callAt(caller, nodeName, 'members', {});
    const own = body.members.find(({ name }) => name === nodeName);
    const deadPeers = body.members.filter(({ state }) => state === 'dead').map(({ name }) => name);
    const contestedNames = body.members.filter(({ rival }) => rival !== undefined).map(({ name }) => name);
    if (own !== undefined && body.self === nodeName) return { ...own, deadPeers, contestedNames };
    throw otherNode(nodeName, body.self);
  }

  /**
   * Returns the root, in hex, over the first `size` entries of the origin's log on `nodeName`; `undefined` if the node
   * has fewer entries.
   */
  async rootAt(caller: Caller, nodeName: string, origin: string, size: number): Promise<string | undefined> {
    const { body } = await this.#calls.call(caller, 'originRoot', { id: origin, size }, { node: nodeName });
    return body instanceof GrapevineError ? undefined : body.root;
  }

  /**
   * Returns the metrics of the node `nodeName` in the Prometheus text format. The caller limits the time with `signal`.
   */
  async metrics(nodeName: string, signal: AbortSignal): Promise<string> {
    const body = await this.#calls.openAt(this.#calls.self, nodeName, '/metrics', signal);
    return readBounded(body, maxMetricsBytes);
  }

  /** Returns `caller` with a signal that is also aborted after `ms` milliseconds, with a `TimeoutError`. */
  within(caller: Caller, ms: number): Caller {
    const timeout = timeoutSignal(this.#calls.clock, ms);
    return { ...caller, signal: AbortSignal.any([timeout, ...(caller.signal ? [caller.signal] : [])]) };
  }

  /** Returns the names of the known nodes, without a request. */
  nodeNames(): readonly string[] {
    return this.#calls.nodes.names();
  }

  /** Returns the names of the nodes for which this process has lately refused calls, because the nodes are busy. */
  overloadedNodes(): readonly string[] {
    return this.nodeNames().filter((name) => this.#calls.nodes.byName(name)?.health.isOverloaded);
  }

  /** Reports the messages of a topic as soon as each node shows them; see `sightings`. */
  async sightings(caller: Caller, topic: string): Promise<AsyncIterableIterator<Sighting, undefined>> {
    const { members } = await this.call(caller, 'members', {});
    const counted = members.filter(({ state }) => state !== 'left').slice(0, limits.acks);
    const names = counted.map(({ name }) => name);
    return sightings(this.#calls, caller, names, topic);
  }

  /**
   * For readiness checks. Throws `UNAVAILABLE` if no node responds, and `INTERNAL_AUTH_FAILED` if nodes do not accept
   * this service.
   */
  async requireReachable(): Promise<Connectivity> {
    const failure = await this.#calls.nodes.refresh();
    if (failure !== undefined) throw failure;
    return this.#calls.nodes.connectivity();
  }

  async stop(): Promise<void> {
    this.feeds.stop();
    await this.#calls.nodes.stop();
  }

  /**
   * Returns for how long a node may let an import with `acks: 1` pause: at most a quarter of the call's time, so that a
   * stored publish does not end in a timeout.
   */
  #longestPauseMs({ deadlineMs = Infinity }: Caller): number {
    const { clock, requestTimeoutMs } = this.#calls;
    const leftMs = Math.min(requestTimeoutMs, deadlineMs - clock.monotonicMs());
    return pauseStepsMs.find((ms) => ms <= leftMs / 4) ?? 0;
  }

  /** Remembers a write, whether or not it succeeded. Without `topics`, it is treated as a write to every topic. */
  #wrote(node: string | undefined, topics?: readonly string[]): void {
    this.#writes.add({ node, atMs: this.#calls.clock.monotonicMs() }, topics);
  }

  /**
   * Returns the node that has just accepted a write to `topic`, or to any topic if that is undefined. Reads prefer that
   * node, so that clients see what they have written.
   */
  #lastWriter(topic: string | undefined): string | undefined {
    return this.#writes.nodeWith(topic, this.#calls.clock.monotonicMs());
  }
}

/** The error if another node responds at the address of the expected node. */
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

/**
 * Returns `{}` if the overview should be requested from another node, and undefined if `body` is final. Another node
 * may know an operation that this node does not, or have an intact replica of corrupt data. A report that data is
 * missing from the archive is final, because all nodes share one archive.
 */
function restOfOverview(body: ResponseOf<'readOverview'> | GrapevineError): object | undefined {
  return body instanceof GrapevineError || body.items.some(({ lacks }) => lacks === 'damaged') ? {} : undefined;
}
