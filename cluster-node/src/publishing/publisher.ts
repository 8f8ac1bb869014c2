import { definedOnly } from '@grapevine/shared/contracts/input/defined-only.ts';
import type { Draft } from '@grapevine/shared/contracts/messages/message.ts';
import type { PublishRequest, PublishResult } from '@grapevine/shared/contracts/messages/publish.ts';
import { encodeToken } from '@grapevine/shared/contracts/positions/consistency-token.ts';
import { Quota } from '@grapevine/shared/end-users/quota.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { estimatedBytes, requirePublishable } from '@grapevine/shared/log/entry.ts';
import { hlcFromHex, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { EntryDraft } from '../log/entry-draft.ts';
import type { ClockWindow } from '../replication/core/commits/clock-window.ts';
import type { PublishOrder } from '../replication/core/commits/writer.ts';
import type { ReplicaEffect, ReplicaEvent } from '../replication/core/events.ts';
import type { WriteKind } from '../store/disk/reserve-shares.ts';
import type { StoredEntry } from '../views/stored-entry.ts';
import type { Views } from '../views/views.ts';
import type { Admission, AdmittedDraft } from './admission.ts';
import { mapMessages } from './map-messages.ts';

type WriteEffect = Extract<ReplicaEffect, { type: 'settled' | 'rejected' }>;

/** The result of a publish of new messages. */
type SettledOutcome = Omit<Extract<WriteEffect, { type: 'settled' }>, 'type' | 'ticket'>;

export type KnownEntry = Pick<PublishResult, 'id' | 'origin' | 'seq' | 'hlc'>;

interface PlacedMessage {
  readonly id: string;
  readonly entry: Pick<StoredEntry['entry'], 'origin' | 'seq' | 'hlc'>;
}

/** A message that is being written: one of the drafts of a publish. */
interface PendingMessage {
  readonly written: Promise<SettledOutcome>;
  readonly index: number;
  readonly topic: string;
}

/** Messages that were published before, and how many nodes have them. */
type Repeated = SettledOutcome & { readonly messages: readonly KnownEntry[] };

/** What has to be done to publish the messages of a request. */
interface Plan {
  /** The messages to write. */
  readonly drafts: EntryDraft[];
  /** The index in `drafts` of each message with an idempotency key, by the `claimOf` its author and key. */
  readonly claims: Map<string, number>;
  /** Messages of earlier requests whose idempotency keys this request repeats. */
  readonly earlier: (KnownEntry | PendingMessage)[];
  /** For each message of the request, where to find the message that its result describes. */
  readonly sources: { readonly list: 'drafts' | 'earlier'; readonly index: number; readonly duplicate: boolean }[];
}

type Keyed = Pick<Draft, 'idempotencyKey'>;
type Result = PublishResult & { readonly idMayChange: boolean };
export type WriteConcern = Pick<PublishRequest, 'acks' | 'timeoutMs'>;

/** A request that has passed `publishRequestSchema`. */
export interface Publication extends PublishRequest {
  /**
   * Whether a reused idempotency key may return the earlier message with that key, which is in `topic`. If not, the
   * publish fails with `FORBIDDEN`. Default: true for every topic.
   */
  readonly mayRepeat?: (topic: string) => boolean;
}
type Terms = WriteConcern & Pick<Publication, 'mayRepeat'>;

export interface PublishOutcome {
  readonly results: readonly PublishResult[];
  readonly token: string;
  /** Whether the requested number of nodes has all messages. False if the timeout passed first. */
  readonly acknowledged: boolean;
}

export interface PublisherParts {
  /** The origin of this node's own log. */
  readonly origin: string;
  readonly views: Views;
  /** See `Views.earlierPublish`. */
  readonly agreedClock: Clock;
  readonly maxBodyBytes: number;
  /** Absent if there are no schemas. */
  readonly schemas?: {
    /** Throws if the message does not match the schema of its topic. */
    requireMatch(message: Draft, author: string): void;
    /** Returns the message with the content type under which it is stored. */
    withStoredType(message: Draft): Draft;
  };
  /**
   * Admits every entry of this node's log against the free disk space. Absent if the store has no disk; see
   * `DiskReserve`.
   */
  readonly reserve?: { admit(kind: WriteKind, lengths: readonly number[]): () => void } | undefined;
  /** Passes an event to the replica. */
  readonly step: (event: ReplicaEvent) => void;
  /** Calls `run` after `delayMs`, unless the returned function is called before. */
  readonly after: (delayMs: number, run: () => void) => () => void;
}

/**
 * Longest wait for the disk, in milliseconds. The timeout for other nodes is added to it. After a node was suspended,
 * publishes also wait until it has contacted its peers again; this limit is longer than that takes.
 */
const diskTimeoutMs = 15_000;

/**
 * Longest wait for acknowledgements of another node's message that turned out to own the key, in milliseconds. Two
 * nodes already have that message; the next rounds of gossip report the other replicas.
 */
const ownerHoldersMs = 1_000;

/**
 * The most writes that may wait for replicas on other nodes: about as many as arrive in a second. Each step of the
 * replica checks all of them.
 */
const maxWaitsForReplicas = 4_096;

/** Accepts publishes, recognises repeated publishes by their idempotency keys, and waits for the replica's results. */
export class Publisher {
  readonly #parts: PublisherParts;
  readonly #open = new Map<number, { resolve(settled: SettledOutcome): void; reject(error: Error): void }>();
  /**
   * Messages with idempotency keys whose publishes are in progress, by the `claimOf` their author and key. The
   * replica's queue limits their number.
   */
  readonly #pending = new Map<string, PendingMessage>();
  readonly #waitsForReplicas = new Quota('writes that wait for copies', Number.POSITIVE_INFINITY, maxWaitsForReplicas);
  #queue: PublishOrder[] = [];
  #nextTicket = 1;
  #drained: (() => void) | undefined;

  constructor(parts: PublisherParts) {
    this.#parts = parts;
  }

  /** Writes that begin from now on get this ticket, or a higher ticket. */
  get nextTicket(): number {
    return this.#nextTicket;
  }

  /** Publishes the messages whose idempotency keys are new, all or none. */
  publish(author: string, request: Publication, admission?: Admission): Promise<PublishOutcome> {
    const draftOf = (message: Draft, index: number): EntryDraft => this.#draftOf(author, message, index);
    const messages = request.messages.map((message) => this.#parts.schemas?.withStoredType(message) ?? message);
    const written = this.#write(author, messages, request, 'new', draftOf, admission);
    const isUnchanged = messages.every((message, i) => message === request.messages[i]);
    return isUnchanged ? written : written.then((outcome) => withContentTypes(outcome, messages));
  }

  /** Applies the rules of `publish` to a new message that is written later, with `append`. Throws like `publish`. */
  admit(author: string, message: Draft, admission?: Admission): AdmittedDraft {
    const draft = this.#draftOf(author, this.#parts.schemas?.withStoredType(message) ?? message, 0);
    const admitted = admission?.admit([draft]);
    if (admitted !== undefined && 'refused' in admitted) throw admitted.error;
    return { draft, end: () => admitted?.end() };
  }

  /** Writes an internal record, which is not a message, and waits for other nodes like `publish`. */
  writeRecord(record: EntryDraft, concern: WriteConcern, kind: WriteKind = 'new'): Promise<PublishOutcome> {
    return this.writeRecords(record.author, [record], concern, kind);
  }

  /** Like `writeRecord`, and writes all of the records or none. */
  async writeRecords(
    author: string,
    records: readonly EntryDraft[],
    concern: WriteConcern,
    kind: WriteKind,
  ): Promise<PublishOutcome> {
    for (const record of records) requirePublishable(record);
    return await this.#write(author, records, concern, kind, (record) => record);
  }

  /**
   * Counts a write of `principal` as waiting for replicas, until the result is disposed. Call it before anything is
   * written, because it throws `RATE_LIMITED` or `OVERLOADED` if too many writes wait.
   */
  reserveWait(principal: string, { acks }: WriteConcern): Disposable | undefined {
    return acks === 1 ? undefined : { [Symbol.dispose]: this.#waitsForReplicas.take(principal) };
  }

  /**
   * Waits until `acks` nodes have entries that are on this node's disk, or until `timeoutMs` has passed. The caller
   * must limit how many calls wait, usually with `reserveWait`.
   */
  async awaitReplicas(entries: readonly KnownEntry[], concern: WriteConcern): Promise<PublishOutcome> {
    const { heldBy, acknowledged } = await this.#awaitHolders(entries, concern);
    const results = entries.map((entry) => ({ ...entry, duplicate: false, heldBy, idMayChange: false }));
    return outcomeOf(results, acknowledged);
  }

  /**
   * Appends entries to this node's own log, all or none, in the order of the calls, even if their idempotency keys are
   * known. Resolves with the size of the log that includes the entries.
   */
  async append(drafts: readonly EntryDraft[], kind: WriteKind = 'new', window?: ClockWindow): Promise<number> {
    for (const draft of drafts) requirePublishable(draft);
    const { placements } = await this.#submit(drafts, kind, { acks: 1, timeoutMs: 0, isRecord: true, window });
    return (placements.at(-1)?.seq ?? -1) + 1;
  }

  /** Processes the replica's result for a ticket. */
  finish(outcome: WriteEffect): void {
    const waiting = this.#open.get(outcome.ticket);
    this.#open.delete(outcome.ticket);
    if (outcome.type === 'settled') waiting?.resolve(outcome);
    else waiting?.reject(rejection(outcome));
    if (this.#open.size === 0) this.#drained?.();
  }

  /** Resolves when no publishes are in progress. */
  async drain(): Promise<void> {
    if (this.#open.size === 0) return;
    await new Promise<void>((resolve) => {
      this.#drained = resolve;
    });
  }

  async #write<Message extends Keyed>(
    author: string,
    messages: readonly Message[],
    concern: Terms,
    kind: WriteKind,
    draftOf: (message: Message, index: number) => EntryDraft,
    admission?: Admission,
  ): Promise<PublishOutcome> {
    using _wait = this.reserveWait(author, concern);
    const { drafts, claims, earlier, sources } = this.#plan(author, messages, concern, draftOf);
    const admitted = admission?.admit(drafts);
    if (admitted !== undefined && 'refused' in admitted)
      throw namingMessages(admitted.error, admitted.refused, sources);
    const written = this.#submit(drafts, kind, concern);
    if (admitted !== undefined) written.then(admitted.end, admitted.end);
    this.#claim(claims, drafts, written);
    const both = Promise.all([written, this.#awaitEarlier(earlier, concern)]);
    const [settled, repeated] = await this.#withTimeout(concern, both);
    const results = sources.map(({ list, index, duplicate }, i): Result => {
      const { heldBy, keysSettled } = list === 'drafts' ? settled : repeated;
      const { id, origin, seq, hlc } = list === 'drafts' ? this.#placed(settled, index) : at(repeated.messages, index);
      const idMayChange = messages[i]?.idempotencyKey !== undefined && !keysSettled;
      return { id, origin, seq, hlc, duplicate, heldBy, idMayChange };
    });
    const acknowledged = settled.acknowledged && repeated.acknowledged;
    // Without a wait for other nodes, this node has not had time to receive another message with the same key.
    return concern.acks === 1
      ? outcomeOf(results, acknowledged)
      : this.#withOwners(author, messages, concern, results, acknowledged);
  }

  /** Calls `draftOf` only for new messages: a retry has to succeed even if the rules for its topic have changed. */
  #plan<Message extends Keyed>(
    author: string,
    messages: readonly Message[],
    terms: Terms,
    draftOf: (message: Message, index: number) => EntryDraft,
  ): Plan {
    const { drafts, claims, earlier }: Omit<Plan, 'sources'> = { drafts: [], claims: new Map(), earlier: [] };
    const sources = mapMessages(messages, (message, i): Plan['sources'][number] => {
      const { idempotencyKey } = message;
      const claim = idempotencyKey === undefined ? undefined : claimOf(author, idempotencyKey);
      if (idempotencyKey !== undefined && claim !== undefined) {
        const index = claims.get(claim);
        if (index !== undefined) return { list: 'drafts', index, duplicate: true };
        // A stored message is still pending while its publish waits for other nodes. A retry must not wait for that.
        const owner = this.#stored(author, idempotencyKey, terms, i) ?? this.#pendingFor(claim, terms, i);
        if (owner !== undefined) return { list: 'earlier', index: earlier.push(owner) - 1, duplicate: true };
      }
      const index = drafts.push(draftOf(message, i)) - 1;
      // A refused message claims nothing, so that a later message with the same key is checked in the same request.
      if (claim !== undefined) claims.set(claim, index);
      return { list: 'drafts', index, duplicate: false };
    });
    return { drafts, claims, earlier, sources };
  }

  /**
   * Applies the rules of this node and of the topic. An error has the message's `index`, so that the sender can leave
   * that message out.
   */
  #draftOf(author: string, message: Draft, index: number): EntryDraft {
    try {
      const body = Buffer.from(message.body);
      requireBodySize(body.length, this.#parts.maxBodyBytes);
      this.#parts.schemas?.requireMatch(message, author);
      const draft = { ...message, author, body };
      // An entry that cannot be encoded must fail here, not in the replica.
      requirePublishable(draft);
      return draft;
    } catch (error) {
      if (!(error instanceof GrapevineError)) throw error;
      const { code, retryAfterSeconds, extensions } = error;
      throw new GrapevineError(code, error.message, {
        ...definedOnly({ retryAfterSeconds }),
        extensions: { ...extensions, message: index },
      });
    }
  }

  /** Rejects with `DISK_FULL` if there is no free space for this kind of write. */
  #submit(
    drafts: readonly EntryDraft[],
    kind: WriteKind,
    { acks, timeoutMs, isRecord = false, window }: WriteConcern & Pick<PublishOrder, 'isRecord' | 'window'>,
  ): Promise<SettledOutcome> {
    // The replica would report an empty publish only with its next commit.
    if (drafts.length === 0) return Promise.resolve(nothingNew);
    let endWrite: (() => void) | undefined;
    try {
      endWrite = this.#parts.reserve?.admit(kind, drafts.map(estimatedBytes));
    } catch (error) {
      return Promise.reject(error);
    }
    const ticket = this.#nextTicket++;
    const settled = this.#settled(ticket);
    this.#enqueue({ ticket, drafts, acks, timeoutMs, isRecord, window });
    if (endWrite !== undefined) settled.then(endWrite, endWrite);
    return settled;
  }

  /** Repeated messages wait for acknowledgements again, because the response must contain how many nodes have them. */
  async #awaitEarlier(earlier: Plan['earlier'], concern: WriteConcern): Promise<Repeated> {
    if (earlier.length === 0) return nothingRepeated;
    const messages = await Promise.all(
      earlier.map(async (one) => ('written' in one ? this.#placed(await one.written, one.index) : one)),
    );
    return { ...(await this.#awaitHolders(messages, concern, newestHlcOf(messages))), messages };
  }

  #awaitHolders(positions: readonly KnownEntry[], concern: WriteConcern, keyedHlc?: bigint): Promise<SettledOutcome> {
    const { acks, timeoutMs } = concern;
    const ticket = this.#nextTicket++;
    const settled = this.#settled(ticket);
    this.#parts.step({ type: 'await-holders', order: { ticket, positions, keyedHlc, acks, timeoutMs } });
    return settled;
  }

  /**
   * Replaces each message that has lost its idempotency key by the message that owns the key. Another node may have
   * accepted the same key at the same time; every node then shows only the first of these messages in topic order.
   */
  async #withOwners(
    author: string,
    messages: readonly Keyed[],
    terms: Terms,
    results: readonly Result[],
    acknowledged: boolean,
  ): Promise<PublishOutcome> {
    const { acks, timeoutMs } = terms;
    const owners = results.map((result, i) => {
      const owner = this.#stored(author, messages[i]?.idempotencyKey, terms, i);
      return owner === undefined || owner.id === result.id ? undefined : owner;
    });
    const lostTo = owners.filter((owner) => owner !== undefined);
    if (lostTo.length === 0) return outcomeOf(results, acknowledged);
    const concern = { acks, timeoutMs: Math.min(timeoutMs, ownerHoldersMs) };
    const held = await this.#awaitHolders(lostTo, concern, newestHlcOf(lostTo));
    const owned = results.map((result, i): Result => {
      const owner = owners[i];
      return owner === undefined ? result : { ...result, ...owner, duplicate: true, heldBy: held.heldBy };
    });
    return outcomeOf(owned, acknowledged && held.acknowledged);
  }

  /**
   * The message that owns the author's idempotency key as far as this node knows, even if it was erased lately. Throws
   * like `requireRepeatable`.
   */
  #stored(author: string, idempotencyKey: string | undefined, terms: Terms, index: number): KnownEntry | undefined {
    const { views, agreedClock } = this.#parts;
    const earlier =
      idempotencyKey === undefined ? undefined : views.earlierPublish(author, idempotencyKey, agreedClock);
    if (earlier === undefined) return undefined;
    const entry = 'entry' in earlier ? earlier.entry : earlier;
    requireRepeatable(terms, entry.topic, index);
    return knownEntry({ id: earlier.id, entry });
  }

  /** Like `#stored`, for a message that is being written. */
  #pendingFor(claim: string, terms: Terms, index: number): PendingMessage | undefined {
    const pending = this.#pending.get(claim);
    if (pending !== undefined) requireRepeatable(terms, pending.topic, index);
    return pending;
  }

  #settled(ticket: number): Promise<SettledOutcome> {
    return new Promise((resolve, reject) => this.#open.set(ticket, { resolve, reject }));
  }

  /** Makes later publishes with the same keys wait for this publish. */
  #claim(claims: Plan['claims'], drafts: Plan['drafts'], written: Promise<SettledOutcome>): void {
    for (const [claim, index] of claims) this.#pending.set(claim, { written, index, topic: at(drafts, index).topic });
    const release = (): void => {
      for (const claim of claims.keys()) this.#pending.delete(claim);
    };
    written.then(release, release);
  }

  /**
   * Publishes from two turns of the event loop reach the replica together, and so share a commit. Clients that got
   * their responses together send their next requests together, and the other requests arrive while the node handles
   * the first.
   */
  #enqueue(order: PublishOrder): void {
    if (this.#queue.length === 0) setImmediate(() => setImmediate(() => this.#flush()));
    this.#queue.push(order);
  }

  #flush(): void {
    const queue = this.#queue;
    this.#queue = [];
    this.#parts.step({ type: 'publish', orders: queue });
  }

  /** Limits the wait for a disk that hangs. The messages may still be stored later. */
  #withTimeout<Result>({ acks, timeoutMs }: WriteConcern, outcome: Promise<Result>): Promise<Result> {
    const { promise, resolve, reject } = Promise.withResolvers<Result>();
    const totalMs = diskTimeoutMs + (acks === 1 ? 0 : timeoutMs);
    const cancelTimer = this.#parts.after(totalMs, () => {
      const message = `The messages were not on this node's disk after ${totalMs / 1_000} s.`;
      reject(new GrapevineError('OUTCOME_UNKNOWN', message, { retryAfterSeconds: 1 }));
    });
    void outcome.then(resolve, reject).then(cancelTimer);
    return promise;
  }

  #placed({ placements }: SettledOutcome, index: number): KnownEntry {
    const { id, seq, hlc } = at(placements, index);
    return { id, origin: this.#parts.origin, seq, hlc };
  }
}

const nothingNew: SettledOutcome = { placements: [], heldBy: 1, acknowledged: true, keysSettled: true };
const nothingRepeated: Repeated = { ...nothingNew, messages: [] };

/**
 * Adds to an error the indexes that the refused messages have in their request, so that the sender can leave these
 * messages out.
 */
function namingMessages(error: GrapevineError, refused: readonly number[], sources: Plan['sources']): GrapevineError {
  const { code, message, retryAfterSeconds = 1 } = error;
  const messages = sources.flatMap(({ list, index }, i) => (list === 'drafts' && refused.includes(index) ? [i] : []));
  return new GrapevineError(code, message, { retryAfterSeconds, extensions: { message: messages[0], messages } });
}

export function knownEntry({ id, entry: { origin, seq, hlc } }: PlacedMessage): KnownEntry {
  return { id, origin, seq, hlc: hlcToHex(hlc) };
}

/** Throws `FORBIDDEN` for the message at `index` unless its idempotency key may return a message of `topic`. */
function requireRepeatable({ mayRepeat }: Pick<Publication, 'mayRepeat'>, topic: string, index: number): void {
  if (mayRepeat?.(topic) !== false) return;
  const detail = 'This idempotency key was used for a message in a topic outside the permissions of this credential.';
  throw new GrapevineError('FORBIDDEN', detail, { extensions: { message: index } });
}

/** Returns a *claim*: one string for an author and an idempotency key. Different authors can use the same key. */
function claimOf(author: string, idempotencyKey: string): string {
  return `${author}\0${idempotencyKey}`;
}

function at<Item>(items: readonly Item[], index: number): Item {
  const item = items[index];
  if (item === undefined) throw new RangeError('A settled publish has a place for every message.');
  return item;
}

function withContentTypes(outcome: PublishOutcome, stored: readonly Draft[]): PublishOutcome {
  const results = outcome.results.map((result, i) =>
    result.duplicate ? result : { ...result, contentType: at(stored, i).contentType },
  );
  return { ...outcome, results };
}

function outcomeOf(results: readonly Result[], acknowledged: boolean): PublishOutcome {
  return { results, token: tokenOf(results), acknowledged };
}

function tokenOf(results: readonly Result[]): string {
  const vector = new Map<string, number>();
  for (const { origin, seq } of results) vector.set(origin, Math.max(vector.get(origin) ?? 0, seq + 1));
  return encodeToken(vector);
}

function rejection({ why, reason }: Extract<WriteEffect, { type: 'rejected' }>): GrapevineError {
  const retry = { retryAfterSeconds: 1 };
  switch (why) {
    case 'queue-full':
      return new GrapevineError('OVERLOADED', `The queue of this node is full: ${reason}.`, retry);
    case 'store-refuses':
      return new GrapevineError('DISK_FAILED', `This node cannot write to its disk: ${reason}`, retry);
    case 'store-failed':
      return new GrapevineError('OUTCOME_UNKNOWN', `The disk failed while this was written: ${reason}`, retry);
    case 'out-of-time':
      return new GrapevineError('UNAVAILABLE', `This node cannot store conditional publishes now: ${reason}.`, retry);
    case 'superseded':
      return new GrapevineError('UNAVAILABLE', `This node no longer accepts writes: ${reason}.`, retry);
  }
}

/** Throws `PAYLOAD_TOO_LARGE` for a body of more than `maxBodyBytes`. */
export function requireBodySize(bytes: number, maxBodyBytes: number): void {
  if (bytes <= maxBodyBytes) return;
  throw new GrapevineError(
    'PAYLOAD_TOO_LARGE',
    `body: found ${bytes} bytes of UTF-8, expected at most ${maxBodyBytes}.`,
  );
}

function newestHlcOf(entries: readonly KnownEntry[]): bigint {
  return entries.map(({ hlc }) => hlcFromHex(hlc)).reduce((newest, one) => (one > newest ? one : newest));
}
