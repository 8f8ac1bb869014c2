/**
 * The client library `grapevine/client`, for browsers, Node and React Native.
 *
 * ```ts
 * const grapevine = connect({ url: 'https://grapevine.example.org', token });
 * await grapevine.publish('orders/eu', { crates: 4 });
 * for await (const message of grapevine.subscribe('orders/eu')) show(message);
 * ```
 */

// biome-ignore-all assist/source/organizeImports: bundles keep this order, and compress 200 bytes better with it.
import { isToken, requiring } from './reading/consistency.ts';
import type { BodyFor, BodyOf, IfDeclared, JobPartOf } from './declared-types.ts';
import type { JobStatus, NarrowedJobStatus } from './queues/job-status.ts';
import { untilClosed } from './transport/cut-offs.ts';
import { isBlob } from './json-text.ts';
import { retryForMs } from './transport/retry.ts';
import { draftOf, type Message, type PublishOptions, randomKey, readDraft, type UnsentMessage } from './message.ts';
import { type AddOptions, type GroupReport, type GroupSettings, Queue, type WorkOptions } from './queues/queue.ts';
import { Api, type ApiOptions } from './transport/api.ts';
import { type CountOptions, type MessageCount, readCount } from './reading/counts.ts';
import { type FromOneEnd, type Page, type PageFilter, type PageOptions, readPage } from './reading/pages.ts';
import { OwnReads } from './reading/own-reads.ts';
import {
  listRevocations,
  type Revocation,
  type RevocationList,
  type RevocationTarget,
  type Revoked,
  revoke,
} from './revocations.ts';
import {
  type Erasure,
  erasureFeed,
  type LiveMessage,
  messageFeed,
  type SubscribeOptions,
  type Subscription,
  Subscriptions,
} from './reading/subscriptions.ts';
import { readProof } from './reading/proofs.ts';
import { documents } from './documents/documents.ts';
import { Audit, type AuditNode, type LogHead } from './audit.ts';
import type { Session, SignInOptions, SignOutOptions } from './transport/cookie-session.ts';
import type { Copies, PublishAllOptions, Published } from './publishing/publishing.ts';
import { publishDraftIf, updateKey } from './publishing/conditional.ts';
import type { Job } from './queues/job.ts';
import { Publisher } from './publishing/publisher.ts';
import type { Topics } from './reading/selection.ts';
import { type FoundMessage, messageIn } from './reading/by-id.ts';
import type { GrapevineError } from './client-error.ts';
import { type PublishResult, publishAll } from './publishing/publish-all.ts';
import { eraseTopic } from './erase-topic.ts';
import { mayRead } from './reading/may-read.ts';
import { JobWatcher } from './queues/job-watcher.ts';
import { Shutdown } from './queues/shutdown.ts';
import { type SocketSource, Streams } from './transport/streams.ts';
import type { ClientTransports } from './transport/resubscribe.ts';
import type { Member } from './presence/member-list.ts';
import { readSignals, type Signal, sendSignal } from './presence/signals.ts';
import { SignalPace } from './presence/signal-pace.ts';
import { whenAwake } from './transport/waking.ts';
import type { JobHandle, JobWaitOptions } from './queues/job-handle.ts';
import { Outbox, type OutboxChange, type OutboxOptions, type RefusedMessage } from './publishing/outbox.ts';
import { type MessageCopies, followExpirations } from './reading/expirations.ts';
import { Presence, type PresenceChange, type PresenceOptions } from './presence/presence.ts';
import {
  readState,
  type StateOptions,
  type StateSnapshot,
  type StateSource,
  TopicState,
} from './reading/topic-state.ts';
import { warnOfUnknown } from './unknown-options.ts';

// biome-ignore lint/performance/noBarrelFile: this is the package's entry, and users need the class of its errors.
export { type ErrorCode, GrapevineError } from './client-error.ts';
export type { BodyFor, BodyOf, JobPartOf, QueueTypes, TopicTypes } from './declared-types.ts';
export type { MessageFilter } from './message-filter.ts';
export type { OutboxStorage } from './publishing/outbox-storage.ts';
export type { DeadLetter, DeadLetterPage } from './queues/dead-letters.ts';
export { JobCancelled, JobPostponed, JobRejected, JobTimedOut, RetryLater } from './queues/job.ts';
export { JobFailed } from './queues/job-status.ts';
export type { Topics } from './reading/selection.ts';
export { topicSegment } from './topic-segment.ts';
export type { TokenSource } from './transport/credentials.ts';
export type { User } from './transport/user.ts';
export { userKey } from './user-key.ts';
export type {
  AddOptions,
  Audit,
  AuditNode,
  CountOptions,
  Erasure,
  GroupReport,
  GroupSettings,
  Job,
  JobHandle,
  JobStatus,
  JobWaitOptions,
  LiveMessage,
  LogHead,
  Member,
  Message,
  MessageCopies,
  MessageCount,
  NarrowedJobStatus,
  Outbox,
  OutboxChange,
  OutboxOptions,
  Page,
  PageFilter,
  PageOptions,
  Presence,
  PresenceChange,
  PresenceOptions,
  Published,
  PublishOptions,
  PublishResult,
  Queue,
  RefusedMessage,
  Revocation,
  RevocationList,
  RevocationTarget,
  Revoked,
  Session,
  Signal,
  SignInOptions,
  SignOutOptions,
  StateOptions,
  StateSnapshot,
  SubscribeOptions,
  Subscription,
  TopicState,
  UnsentMessage,
  WorkOptions,
};

export interface ConnectOptions extends ApiOptions {
  /** Replaces the platform's `WebSocket`. */
  readonly WebSocket?: SocketSource;
}

export interface PublishCallOptions extends PublishOptions, Copies {
  /** Ends the call. The message may have been stored. */
  readonly signal?: AbortSignal;
}

export interface PublishIfOptions extends PublishOptions, Pick<PublishCallOptions, 'signal'> {
  readonly key: string;
  /** The id of the key's newest message. Pass null to require that the key is absent or deleted. */
  readonly newest: string | null;
}

/** Each attempt of `update` has its own idempotency key. */
export type UpdateOptions = Omit<PublishIfOptions, 'key' | 'newest' | 'idempotencyKey'>;

/** A message for `publishAll`. */
export interface Publication<Name extends string = string> extends PublishOptions {
  readonly topic: Name;
  readonly body: BodyFor<Name>;
}

/** The messages for `publishAll`, each with the body that is declared for its topic. */
type Publications<Names extends readonly string[]> = IfDeclared<
  { readonly [Index in keyof Names]: Publication<Names[Index]> },
  readonly Publication[]
>;

export interface EraseOptions {
  /**
   * Also erases all other messages with the same key. With `messages:post`, the call throws `FORBIDDEN` and erases
   * nothing if another author has written one of these messages.
   */
  readonly allVersions?: boolean;
  /** Nodes that must have the erasure on disk before the call returns; 1 when absent. */
  readonly acks?: number;
  /** Ends the call. The message may have been erased. */
  readonly signal?: AbortSignal;
}

/**
 * Opens nothing yet: connections are made when they are needed.
 *
 * @example
 * const grapevine = connect({ url: 'https://grapevine.example.org', token: () => fetchToken() });
 */
export function connect(options: ConnectOptions): Grapevine {
  return new Grapevine(options);
}

/** The client that `connect` returns. Create one for each gateway and user, and share it. */
export class Grapevine {
  readonly #api: Api;
  readonly #streams: Streams;
  readonly #subscriptions: Subscriptions;
  readonly #publisher: Publisher;
  readonly #reads: OwnReads;
  /**
   * Separate from `#reads`, because a successful read must not end the wait of a conditional publish, or the reverse.
   */
  readonly #conditions: OwnReads;
  readonly #jobs: JobWatcher;
  readonly #outboxes: Outbox[] = [];
  readonly #signalPace = new SignalPace();
  readonly #shutdown = new Shutdown(() => this.#disconnect());
  readonly #closing = this.#shutdown.closing.signal;

  constructor(options: ConnectOptions) {
    warnOfUnknown(options, 'url', 'token', 'subject', 'issuer', 'onConnection', 'fetch', 'WebSocket', 'encryption');
    this.#api = new Api(options);
    this.#reads = new OwnReads(this.#api.coverage);
    this.#conditions = new OwnReads(this.#api.coverage);
    this.#streams = new Streams(this.#api, options.WebSocket);
    this.#subscriptions = new Subscriptions(this.#api, this.#streams);
    this.#publisher = new Publisher(this.#api);
    this.#jobs = new JobWatcher(this.transports, this.#closing);
    whenAwake(() => this.reconnect(), this.#closing);
  }

  /** Who is signed in at the gateway, and how to sign in and out. Only a client without a token has a session. */
  get session(): Session {
    if (this.#api.session !== undefined) return this.#api.session;
    throw new TypeError('A client with a token has no session. Call connect() without the option token.');
  }

  /**
   * Like the option `onConnection`, for listeners that come and go. Calls `listener` at once with the current state.
   * Returns a function that removes the listener.
   *
   * @example
   * const stop = grapevine.watchConnection((error) => show(error ? 'Offline' : 'Online'));
   */
  watchConnection(listener: (error: GrapevineError | undefined) => void): () => void {
    return this.#api.connection.watch(listener);
  }

  /**
   * Calls `listener` when this client's permissions change: a new token has other claims, the client has a valid token
   * again, or the user is gone. Read your data again then, as the hooks do. Returns a function that removes the
   * listener.
   *
   * @example
   * const stop = grapevine.watchToken(() => grapevine.topics().then(show, console.error));
   */
  watchToken(listener: () => void): () => void {
    return this.#api.credentials.watch(listener);
  }

  /**
   * Retries now, and replaces connections that do not respond within 2 s. Pages do this by themselves when the user
   * comes back. In React Native, call it when the app becomes active or the network changes.
   *
   * @example
   * AppState.addEventListener('change', (state) => {
   *   if (state === 'active') grapevine.reconnect();
   * });
   */
  reconnect(): void {
    if (this.#closing.aborted) return;
    this.#streams.check();
    void this.#api.reconnect();
  }

  /**
   * Publishes text, bytes (`Uint8Array` or `Blob`), or another value as JSON. Retries safely: the message is stored
   * once. Calls that are made at the same time share requests, and each has its own result.
   *
   * @example
   * const { id } = await grapevine.publish('orders/eu', { item: 'lamp', count: 2 });
   */
  async publish<Name extends string>(
    topic: Name,
    body: BodyFor<Name>,
    options: PublishCallOptions = {},
  ): Promise<Published> {
    const { acks, requireAcks, signal, ...rest } = options;
    const { sealing } = this.#api;
    const draft = sealing || isBlob(body) ? await readDraft(topic, body, rest, sealing) : draftOf(topic, body, rest);
    return this.#publisher.publish(draft, { acks, requireAcks }, signal);
  }

  /**
   * Like `publish`, but only if the newest message of the key is still `newest`. Throws `KEY_CHANGED` otherwise, and
   * later reads of this client include the change. The condition sees this client's earlier writes. After an error that
   * is `retryable`, the message may be stored.
   *
   * @example
   * // Takes the name only if it is still free.
   * await grapevine.publishIf('names', { userId: 7 }, { key: 'ada', newest: null });
   */
  async publishIf<Name extends string>(
    topic: Name,
    body: BodyFor<Name>,
    { newest, signal, ...options }: PublishIfOptions,
  ): Promise<Published> {
    const draft = await readDraft(topic, body, options, this.#api.sealing);
    return this.#conditions.read(
      (written, call) => publishDraftIf(this.#api, draft, newest, written, !!options.idempotencyKey, call),
      signal,
      'written',
    );
  }

  /**
   * Replaces the newest message of a key by what `change` returns for it. If another client was faster, `update` reads
   * the key and calls `change` again, for up to 30 s. So `change` should have no other effects. An empty text deletes
   * the key.
   *
   * @example
   * await grapevine.update<number>('stock', 'lamp', (old) => (old?.body ?? 0) + 1);
   */
  update<Body = unknown, Name extends string = string>(
    topic: Name,
    key: string,
    change: (
      old: Message<BodyOf<Name, Body>> | undefined,
    ) => BodyFor<Name, Body | ''> | Promise<BodyFor<Name, Body | ''>>,
    options: UpdateOptions = {},
  ): Promise<Published> {
    const { signal } = options;
    return updateKey(
      key,
      (key) => this.messages<Body, Name>(topic, { last: 1, newestPerKey: true, filter: { key }, signal }),
      change,
      (key, body, newest) =>
        this.publishIf(topic, body as BodyFor<Name>, { ...options, key, newest, idempotencyKey: randomKey() }),
      signal,
    );
  }

  /**
   * Publishes any number of messages in their order, up to 100 in each request. A refused message does not affect the
   * other messages: its result has the error. Only a retryable error, such as `QUEUE_FULL`, also applies to the later
   * messages of the same topic. Retries safely. If the call throws, some messages may be stored: with idempotency keys,
   * you can repeat the call.
   *
   * @example
   * const results = await grapevine.publishAll([
   *   { topic: 'orders/eu', body: { item: 'lamp' } },
   *   { topic: 'orders/us', body: { item: 'desk' } },
   * ]);
   * const refused = results.filter(({ error }) => error !== undefined);
   */
  async publishAll<const Names extends readonly string[]>(
    messages: Publications<Names>,
    { signal, ...rest }: PublishAllOptions & Pick<PublishCallOptions, 'signal'> = {},
  ): Promise<readonly PublishResult[]> {
    warnOfUnknown(rest, 'acks', 'requireAcks', 'inOrder', 'atomic');
    const drafts = await Promise.all(
      messages.map(({ topic, body, ...options }) => readDraft(topic, body, options, this.#api.sealing)),
    );
    return publishAll(this.#api, drafts, rest, { signal, retryForMs });
  }

  /**
   * Yields each new message of a topic exactly once: the messages that any client publishes after `ready` resolves, and
   * the messages that this client publishes after this call. Reconnects by itself and continues at any node. Ends with
   * the loop, or with `signal`. Also takes a pattern or a list: `subscribe('rooms/*', { filter: { author: 'ada' } })`.
   *
   * @example
   * for await (const { author, body } of grapevine.subscribe<string>('rooms/lobby')) {
   *   show(`${author}: ${body}`);
   * }
   */
  subscribe<Body = unknown, const Name extends Topics = Topics>(
    topics: Name,
    options: SubscribeOptions = {},
  ): Subscription<LiveMessage<BodyOf<Name, Body>>> {
    warnOfUnknown(options, 'since', 'signal', 'filter', 'newestPerKey', 'failIfExpired');
    return this.#subscriptions.follow(messageFeed, topics, options) as Subscription<LiveMessage<BodyOf<Name, Body>>>;
  }

  /**
   * Yields an event for each message that is erased after `ready` resolves, so that you can remove your copies.
   *
   * @example
   * for await (const { id } of grapevine.erasures('orders/eu')) copies.delete(id);
   */
  erasures(topics: Topics, options: Omit<SubscribeOptions, 'filter'> = {}): Subscription<Erasure> {
    warnOfUnknown(options, 'since', 'signal', 'newestPerKey', 'failIfExpired');
    return this.#subscriptions.follow(erasureFeed, topics, options);
  }

  /**
   * Yields the ids of messages that you have cached and that retention has since removed, until `signal` is aborted.
   * `copies` returns your cached messages. If another client has read these messages, pass its consistency token as
   * `since`.
   *
   * @example
   * for await (const ids of grapevine.expirations('orders/eu', () => copies.values())) {
   *   for (const id of ids) copies.delete(id);
   * }
   */
  expirations(
    topic: string,
    copies: MessageCopies,
    { since, signal }: Pick<SubscribeOptions, 'since' | 'signal'> = {},
  ): AsyncGenerator<readonly string[], void> {
    if (since && isToken(since)) this.#api.coverage.add(since);
    const read = (page: PageOptions) => this.messages(topic, page);
    return followExpirations(this.transports, topic, read, copies, untilClosed(this.#closing, signal));
  }

  /**
   * A page of a topic. It includes everything that this client published before. With `filter: { key }`, it is the
   * history of that key.
   *
   * @example
   * const newest = await grapevine.messages('rooms/lobby', { last: 50 });
   * const older = await grapevine.messages('rooms/lobby', { last: 50, before: newest.startCursor });
   */
  async messages<Body = unknown, Name extends string = string, Options = PageOptions>(
    topic: Name,
    options?: FromOneEnd<Options>,
  ): Promise<Page<BodyOf<Name, Body>>> {
    const { signal, ...selection }: PageOptions = options ?? {};
    warnOfUnknown(selection, 'first', 'after', 'last', 'before', 'filter', 'newestPerKey');
    return this.#reads.read(
      (consistencyToken, call) => readPage(this.#api, { ...selection, topic, consistencyToken }, call),
      signal,
    );
  }

  /**
   * How many messages of a topic follow a position, for example for a badge with the number of unread messages.
   *
   * @example
   * const { count, exact } = await grapevine.count('rooms/lobby', { after: page.endCursor });
   * show(exact ? `${count}` : `${count}+`);
   */
  async count(topic: string, { signal, ...position }: CountOptions = {}): Promise<MessageCount> {
    warnOfUnknown(position, 'after', 'since');
    return this.#reads.read(
      (consistencyToken, call) => readCount(this.#api, { ...position, topic, consistencyToken }, call),
      signal,
    );
  }

  /**
   * The message with this id; undefined if there is none that this client may read. Throws `ERASED` if the message was
   * erased.
   *
   * @example
   * const order = await grapevine.message<{ item: string }>(id);
   * show(order?.body.item);
   */
  async message<Body = unknown>(
    id: string,
    { signal }: Pick<PageOptions, 'signal'> = {},
  ): Promise<Message<Body> | undefined> {
    return messageIn<Body>(this.#api, await this.#read<FoundMessage>(documents.placedMessage, { id }, signal));
  }

  /**
   * Erases a message on all nodes, for good, and returns how many nodes have the erasure on disk. Later reads of this
   * client do not return the message. With `messages:post`, the earlier versions of the message's key are erased too,
   * except versions that are jobs. Retries safely. Throws `NOT_FOUND` if there is no such message that this client may
   * erase.
   *
   * @example
   * await grapevine.erase(message.id, { allVersions: true });
   */
  async erase(id: string, options: EraseOptions = {}): Promise<{ readonly heldBy: number }> {
    warnOfUnknown(options, 'allVersions', 'acks', 'signal');
    const { allVersions, acks, signal } = options;
    const document = allVersions ? documents.eraseVersions : documents.erase;
    type Data = { readonly eraseMessage: { readonly heldBy: number; readonly consistencyToken: string } };
    // The consistency token makes the node wait until it has all earlier versions that this client has seen.
    const { eraseMessage } = await this.#read<Data>(document, { id, acks }, signal);
    this.#api.coverage.wrote(eraseMessage.consistencyToken);
    return { heldBy: eraseMessage.heldBy };
  }

  /**
   * Erases all messages of a topic, oldest first, and returns their number. Each message takes one call of `erase`,
   * with the same scopes and errors; a message that expires meanwhile is not counted. Throws `FORBIDDEN` if this client
   * may not read the topic. After a failure, call `eraseTopic` again to erase the rest.
   *
   * Stop the topic's writers first. `eraseTopic` reads the topic until the topic is empty, but at most five times, so
   * later messages can stay. A call that returns a count of 0 has found the topic empty.
   *
   * @example
   * const { count } = await grapevine.eraseTopic('conversations/42');
   */
  async eraseTopic(
    topic: string,
    options: Omit<EraseOptions, 'allVersions'> = {},
  ): Promise<{ readonly count: number }> {
    warnOfUnknown(options, 'acks', 'signal');
    return eraseTopic(
      (after) => this.messages(topic, { first: 100, after, signal: options.signal }),
      (id) => this.erase(id, options),
      () => mayRead((document) => this.#api.graphql(document, { topic }, { signal: options.signal, retryForMs })),
    );
  }

  /**
   * The state of a topic: the newest message of each key. Reads the whole state, 100 messages at a time. Loop over
   * `changes()` of the result to keep the state up to date.
   *
   * @example
   * const stock = await grapevine.state<number>('stock');
   * const lamps = stock.messages.get('lamp')?.body ?? 0;
   */
  async state<Body = unknown, Name extends string = string>(
    topic: Name,
    options: StateOptions<BodyOf<Name, Body>> = {},
  ): Promise<TopicState<BodyOf<Name, Body>>> {
    warnOfUnknown(options, 'snapshot', 'signal');
    const source: StateSource<BodyOf<Name, Body>> = {
      page: (page) => this.messages<Body, Name>(topic, page),
      messages: (from) => this.subscribe<Body, Name>(topic, from),
      erasures: (from) => this.erasures(topic, from),
      expirations: (copies, from) => this.expirations(topic, copies, from),
      closing: this.#closing,
    };
    return new TopicState(source, options.snapshot ?? (await readState(source.page, options.signal)));
  }

  /**
   * The names of all topics that this client may read.
   *
   * @example
   * const rooms = (await grapevine.topics()).filter((name) => name.startsWith('rooms/'));
   */
  async topics({ signal }: Pick<PageOptions, 'signal'> = {}): Promise<readonly string[]> {
    type Edge = { readonly cursor: string; readonly node: { readonly name: string } };
    type Data = { readonly topics: { readonly edges: readonly Edge[]; readonly pageInfo: { hasNextPage: boolean } } };
    const names: string[] = [];
    for (let after: string | undefined; ;) {
      const { topics }: Data = await this.#read<Data>(documents.topics, { after }, signal);
      for (const { node } of topics.edges) names.push(node.name);
      after = topics.edges.at(-1)?.cursor;
      if (!topics.pageInfo.hasNextPage) return names;
    }
  }

  /**
   * The proof that a message is in its origin's signed log, for `verifyMessageProof` of `grapevine/verifier`. It is
   * JSON and stays valid, so a publisher can keep it as a receipt. Null if there is no such message.
   *
   * @example
   * const { id } = await grapevine.publish('contracts', 'Ada sells her lamp to Bob.');
   * await save('receipt.json', JSON.stringify(await grapevine.proof(id)));
   */
  proof(id: string): Promise<unknown> {
    return readProof((document) => this.#read(document, { id }, undefined));
  }

  /** Signed heads and consistency proofs of single nodes, for `auditLogs` of `grapevine/verifier`. */
  get audit(): Audit {
    return new Audit(this.#api);
  }

  /**
   * Sends a small JSON value that is not stored, such as "is typing". The current readers of the topic get it at most
   * once. Above the server's rate limit, the client queues signals. A queued signal that newer signals displace throws
   * `RATE_LIMITED`.
   *
   * @example
   * await grapevine.signal('rooms/lobby', { isTyping: true });
   */
  signal(topic: string, body: unknown, { signal }: Pick<PageOptions, 'signal'> = {}): Promise<void> {
    return sendSignal(this.transports, this.#signalPace, topic, body, signal);
  }

  /**
   * The signals of a topic from `ready` on. Reconnects by itself, and misses the signals that are sent while it is
   * disconnected. Ends with the loop, or with `signal`.
   *
   * @example
   * for await (const { author, body } of grapevine.signals<{ isTyping: boolean }>('rooms/lobby')) {
   *   if (body.isTyping) show(`${author} is typing`);
   * }
   */
  signals<Body = unknown>(topic: string, { signal }: Pick<PageOptions, 'signal'> = {}): Subscription<Signal<Body>> {
    void this.#streams.requireSocket();
    return readSignals(this.transports, topic, untilClosed(this.#closing, signal));
  }

  /**
   * Who is in a topic. With a `state`, this client is a member until it leaves.
   *
   * @example
   * const presence = await grapevine.presence('rooms/lobby', { state: { status: 'here' } });
   * show(presence.members.map(({ author }) => author));
   */
  presence<State = unknown>(topic: string, options: PresenceOptions<State> = {}): Promise<Presence<State>> {
    warnOfUnknown(options, 'state', 'signal');
    return Presence.open(this.transports, topic, options.state, untilClosed(this.#closing, options.signal));
  }

  /**
   * An outbox for messages that are written offline.
   *
   * @example
   * const outbox = grapevine.outbox({ onRefused: ({ error }) => show(error.message) });
   */
  outbox(options: OutboxOptions = {}): Outbox {
    warnOfUnknown(options, 'storage', 'name', 'onRefused');
    const outbox = new Outbox(this.#api, options);
    this.#outboxes.push(outbox);
    return outbox;
  }

  /**
   * The work queue of a group. Each message goes to one of its workers. A group that was not defined reads the topic
   * with the group's name, so publish to `invoices` and work on `queue('invoices')`.
   *
   * @example
   * const queue = grapevine.queue('invoices');
   * await queue.add({ orderId: 42 });
   */
  queue<Group extends string>(
    group: Group,
  ): Queue<JobPartOf<Group, 'body'>, JobPartOf<Group, 'result'>, JobPartOf<Group, 'progress'>> {
    const parts = { api: this.#api, watcher: this.#jobs, shutdown: this.#shutdown, publish: this.publish.bind(this) };
    return new Queue(parts, group, this.#closing);
  }

  /**
   * Makes all gateways reject credentials and end their streams. This cannot be undone. Needs the scope
   * `cluster:revoke`. Retries safely.
   *
   * @example
   * await grapevine.revoke({ subject: 'mallory' });
   */
  revoke(target: RevocationTarget, { signal }: Pick<PageOptions, 'signal'> = {}): Promise<Revoked> {
    return revoke(this.#api, target, { signal, retryForMs });
  }

  /**
   * The newest revocations that apply; with `id`, only the revocations of that principal or token id.
   *
   * @example
   * const { items } = await grapevine.revocations({ id: 'mallory' });
   */
  revocations({ id, signal }: { readonly id?: string; readonly signal?: AbortSignal } = {}): Promise<RevocationList> {
    return listRevocations(this.#api, id, { signal, retryForMs });
  }

  /**
   * Calls the function in the option `token` for a new token now, for example because the user's permissions have
   * changed. Later calls use the new token, and subscriptions continue with it. If the function fails, this throws, and
   * the old token stays in use. If the function returns a token of another user, this throws `UNAUTHENTICATED`, and the
   * client stops.
   *
   * @example
   * await fetch('/api/rooms/design/join', { method: 'POST' });
   * await grapevine.renewToken();
   */
  async renewToken(): Promise<void> {
    this.#streams.switchToken(await this.#api.credentials.renew());
  }

  /**
   * Lets workers finish their running jobs. When these jobs have ended, or after 5 s, the client ends all
   * subscriptions, leaves all topics, and stops sending from outboxes. A job that is interrupted in this way goes back
   * to its queue, without using an attempt.
   *
   * @example
   * process.once('SIGTERM', () => grapevine.close());
   */
  close(): void {
    this.#shutdown.begin();
  }

  #disconnect(): void {
    this.#api.connection.close();
    this.#subscriptions.close();
    this.#streams.retire();
    for (const outbox of this.#outboxes) outbox.close();
  }

  /** This is private only for the compiler, because `grapevine/apollo` reads it from a separate bundle. */
  private get transports(): ClientTransports {
    return { api: this.#api, streams: this.#streams, closing: this.#closing, reads: this.#reads };
  }

  /** Sends a document to a node that has everything that this client has written and read. */
  #read<Data>(document: string, variables: object, signal: AbortSignal | undefined): Promise<Data> {
    return this.#reads.read(
      (required, call) => this.#api.graphql<Data>(document, variables, call, requiring(required)),
      signal,
    );
  }
}
