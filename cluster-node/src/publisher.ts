import { encodeToken, GrowingToken } from '@grapevine/shared/contracts/consistency-token.ts';
import type { Draft, PublishRequest, PublishResult } from '@grapevine/shared/contracts/node-api.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { requirePublishable } from '@grapevine/shared/log/entry.ts';
import { hlcFromHex, hlcToHex } from '@grapevine/shared/log/hlc.ts';
import type { PublishOrder, ReplicaEffect, ReplicaEvent } from './core/events.ts';
import type { EntryDraft, Placement } from './core/writer.ts';
import type { PublishOutcome } from './node-service.ts';
import type { Views } from './views/views.ts';

type Outcome = Extract<ReplicaEffect, { type: 'settled' | 'rejected' }>;

/** The result of a publish of new messages. */
type SettledOutcome = Omit<Extract<Outcome, { type: 'settled' }>, 'type' | 'ticket'>;

/** What a message of the request leads to: a new message, or a known one with the same idempotency key. */
type Reference = { readonly fresh: number } | { readonly known: KnownMessage | Promise<KnownMessage> };
type KnownMessage = Pick<PublishResult, 'id' | 'origin' | 'seq' | 'hlc'>;
type Result = PublishResult & { readonly idMayChange: boolean };
export type WriteConcern = Pick<PublishRequest, 'acks' | 'timeoutMs'>;

export interface PublisherParts {
  /** The origin of this node's own log. */
  readonly origin: string;
  readonly views: Views;
  readonly maxBodyBytes: number;
  /** Throws if the message does not match the schema of its topic. Absent if there are no schemas. */
  readonly requireMatch?: (message: Draft) => void;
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
 * Longest wait for acknowledgements of another node's message that turned out to own the key, in milliseconds. Two nodes already have
 * it; the next rounds of gossip report the others.
 */
const ownerHoldersMs = 1_000;

/** Accepts publishes, recognises repeated ones by their idempotency keys, and waits for the replica's results. */
export class Publisher {
  readonly #parts: PublisherParts;
  readonly #open = new Map<number, { resolve(settled: SettledOutcome): void; reject(error: Error): void }>();
  /** Idempotency keys of messages that are not in the views yet. Limited by the replica's queue. */
  readonly #inFlight = new Map<string, Promise<KnownMessage>>();
  readonly #ownToken = new GrowingToken(new Map());
  #queue: PublishOrder[] = [];
  #nextTicket = 1;
  #drained: (() => void) | undefined;

  constructor(parts: PublisherParts) {
    this.#parts = parts;
  }

  /** Throws immediately if a message is invalid. */
  publish(author: string, request: PublishRequest): Promise<PublishOutcome> {
    const { messages } = request;
    if (messages.some(({ idempotencyKey }) => idempotencyKey !== undefined)) return this.#publishOnce(author, request);
    return this.#write(
      messages.map((message, index) => this.#draftAt(index, author, message)),
      request,
    );
  }

  /** Writes a record of the nodes, which is not a message, and waits for other nodes like `publish`. */
  writeRecord(record: EntryDraft, concern: WriteConcern): Promise<PublishOutcome> {
    return this.#write([record], concern);
  }

  /** Appends entries to this node's own log, all or none, in the order of the calls. Resolves with the size that includes them. */
  async append(drafts: readonly EntryDraft[]): Promise<number> {
    // The replica would report them only with its next commit.
    if (drafts.length === 0) return 0;
    const { placements } = await this.#submit(drafts, { acks: 1, timeoutMs: 0, isRecord: true });
    return (placements.at(-1)?.seq ?? -1) + 1;
  }

  /** Processes the replica's result for a ticket. */
  finish(outcome: Outcome): void {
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

  /** Writes drafts without idempotency keys. */
  async #write(drafts: readonly EntryDraft[], concern: WriteConcern): Promise<PublishOutcome> {
    const { origin } = this.#parts;
    const { placements, heldBy, acknowledged } = await this.#withTimeout(concern, this.#submit(drafts, concern));
    const results = placements.map(
      ({ id, seq, hlc }): Result => ({ id, seq, hlc, origin, duplicate: false, heldBy, idMayChange: false }),
    );
    this.#ownToken.advance(origin, (placements.at(-1)?.seq ?? 0) + 1);
    return { results, token: this.#ownToken.toString(), acknowledged };
  }

  /** Publishes those of the messages whose idempotency keys are new. */
  async #publishOnce(author: string, request: PublishRequest): Promise<PublishOutcome> {
    const fresh: EntryDraft[] = [];
    const claims = new Map<string, number>();
    const references = request.messages.map((message, index): Reference => {
      const { idempotencyKey } = message;
      const key = idempotencyKey === undefined ? undefined : `${author}\0${idempotencyKey}`;
      const known = key === undefined ? undefined : this.#lookUp(author, key, idempotencyKey, claims);
      if (known !== undefined) return known;
      if (key !== undefined) claims.set(key, fresh.length);
      fresh.push(this.#draftAt(index, author, message));
      return { fresh: fresh.length - 1 };
    });
    const written = fresh.length === 0 ? Promise.resolve(nothingNew) : this.#submit(fresh, request);
    for (const [key, index] of claims) this.#claim(key, index, written);
    const [settled, repeated] = await this.#withTimeout(
      request,
      Promise.all([written, this.#awaitRepeated(references, request)]),
    );
    const results = await this.#results(request.messages, references, settled, repeated);
    const acknowledged = settled.acknowledged && repeated.acknowledged;
    // Without a wait for other nodes, this node has not had time to receive another message with the same key.
    return request.acks === 1
      ? outcomeOf(results, acknowledged)
      : this.#withOwners(author, request, results, acknowledged);
  }

  #lookUp(
    author: string,
    key: string,
    idempotencyKey: string | undefined,
    claims: ReadonlyMap<string, number>,
  ): Reference | undefined {
    const earlier = claims.get(key);
    if (earlier !== undefined) return { fresh: earlier };
    const inFlight = this.#inFlight.get(key);
    if (inFlight !== undefined) return { known: inFlight };
    const known = this.#stored(author, idempotencyKey);
    return known === undefined ? undefined : { known };
  }

  /** Adds the index of the message to its error, so that the sender can leave it out. */
  #draftAt(index: number, author: string, message: Draft): EntryDraft {
    try {
      return this.#draftOf(author, message);
    } catch (error) {
      if (!(error instanceof GrapevineError)) throw error;
      throw new GrapevineError(error.code, error.message, { extensions: { ...error.extensions, message: index } });
    }
  }

  #draftOf(author: string, message: Draft): EntryDraft {
    const body = Buffer.from(message.body);
    requireBodySize(body.length, this.#parts.maxBodyBytes);
    this.#parts.requireMatch?.(message);
    const { topic, contentType, headers, key, idempotencyKey } = message;
    let draft: EntryDraft = { topic, author, contentType, headers, body };
    if (key !== undefined) draft = { ...draft, key };
    if (idempotencyKey !== undefined) draft = { ...draft, idempotencyKey };
    // An entry that cannot be encoded must fail here, not in the replica.
    requirePublishable(draft);
    return draft;
  }

  #submit(
    drafts: readonly EntryDraft[],
    { acks, timeoutMs, isRecord = false }: WriteConcern & Pick<PublishOrder, 'isRecord'>,
  ): Promise<SettledOutcome> {
    const ticket = this.#nextTicket++;
    const settled = this.#settled(ticket);
    this.#enqueue({ ticket, drafts, acks, timeoutMs, isRecord });
    return settled;
  }

  /** Repeated messages wait for acknowledgements again, because the response must contain how many nodes have them. */
  async #awaitRepeated(references: readonly Reference[], request: PublishRequest): Promise<SettledOutcome> {
    const places = await Promise.all(
      references.flatMap((reference) => ('known' in reference ? [reference.known] : [])),
    );
    return this.#awaitHolders(places, request);
  }

  #awaitHolders(places: readonly KnownMessage[], { acks, timeoutMs }: WriteConcern): Promise<SettledOutcome> {
    if (places.length === 0) return Promise.resolve(nothingNew);
    const ticket = this.#nextTicket++;
    const settled = this.#settled(ticket);
    const hlc = places.map((place) => hlcFromHex(place.hlc)).reduce((newest, one) => (one > newest ? one : newest));
    this.#parts.step({ type: 'await-holders', order: { ticket, places, hlc, acks, timeoutMs } });
    return settled;
  }

  /**
   * Replaces each message that has lost its idempotency key by the one that owns it. Another node may have accepted the same key at the
   * same time; every node then shows only the first of these messages in topic order.
   */
  async #withOwners(
    author: string,
    { messages, acks, timeoutMs }: PublishRequest,
    results: readonly Result[],
    acknowledged: boolean,
  ): Promise<PublishOutcome> {
    const owners = results.map((result, i) => {
      const owner = this.#stored(author, messages[i]?.idempotencyKey);
      return owner === undefined || owner.id === result.id ? undefined : owner;
    });
    const lostTo = owners.filter((owner) => owner !== undefined);
    if (lostTo.length === 0) return outcomeOf(results, acknowledged);
    const held = await this.#awaitHolders(lostTo, { acks, timeoutMs: Math.min(timeoutMs, ownerHoldersMs) });
    const owned = results.map((result, i): Result => {
      const owner = owners[i];
      return owner === undefined ? result : { ...result, ...owner, duplicate: true, heldBy: held.heldBy };
    });
    return outcomeOf(owned, acknowledged && held.acknowledged);
  }

  /** The message that owns the author's idempotency key, as far as this node knows. */
  #stored(author: string, idempotencyKey: string | undefined): KnownMessage | undefined {
    const stored =
      idempotencyKey === undefined ? undefined : this.#parts.views.byIdempotencyKey(author, idempotencyKey);
    if (stored === undefined) return undefined;
    const { origin, seq, hlc } = stored.entry;
    return { id: stored.id, origin, seq, hlc: hlcToHex(hlc) };
  }

  #settled(ticket: number): Promise<SettledOutcome> {
    return new Promise((resolve, reject) => this.#open.set(ticket, { resolve, reject }));
  }

  /** Makes later publishes with the same key wait for this one. */
  #claim(key: string, index: number, settled: Promise<SettledOutcome>): void {
    const known = settled.then(({ placements }) => this.#messageAt(placements[index]));
    this.#inFlight.set(key, known);
    const release = (): boolean => this.#inFlight.delete(key);
    known.then(release, release);
  }

  /**
   * Publishes from two turns of the event loop reach the replica together, and so share a commit. Clients that got their responses together
   * send their next requests together, but the first of these takes longer to handle than the others to arrive.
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

  async #results(
    messages: readonly Draft[],
    references: readonly Reference[],
    settled: SettledOutcome,
    repeated: SettledOutcome,
  ): Promise<Result[]> {
    const results: Result[] = [];
    const seen = new Set<number>();
    for (const [i, reference] of references.entries()) {
      const { heldBy, keysSettled } = 'fresh' in reference ? settled : repeated;
      const idMayChange = messages[i]?.idempotencyKey !== undefined && !keysSettled;
      if ('fresh' in reference) {
        const duplicate = seen.has(reference.fresh);
        seen.add(reference.fresh);
        const message = this.#messageAt(settled.placements[reference.fresh]);
        results.push({ ...message, duplicate, heldBy, idMayChange });
      } else {
        results.push({ ...(await reference.known), duplicate: true, heldBy, idMayChange });
      }
    }
    return results;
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

  #messageAt(placement: Placement | undefined): KnownMessage {
    if (placement === undefined) throw new RangeError('A settled publish has a placement for every draft.');
    return { ...placement, origin: this.#parts.origin };
  }
}

const nothingNew: SettledOutcome = { placements: [], heldBy: 1, acknowledged: true, keysSettled: true };

function outcomeOf(results: readonly Result[], acknowledged: boolean): PublishOutcome {
  return { results, token: tokenOf(results), acknowledged };
}

function tokenOf(results: readonly Result[]): string {
  const vector = new Map<string, number>();
  for (const { origin, seq } of results) vector.set(origin, Math.max(vector.get(origin) ?? 0, seq + 1));
  return encodeToken(vector);
}

function rejection({ why, reason }: Extract<Outcome, { type: 'rejected' }>): GrapevineError {
  const retry = { retryAfterSeconds: 1 };
  switch (why) {
    case 'queue-full':
      return new GrapevineError('OVERLOADED', `The queue of this node is full: ${reason}.`, retry);
    case 'store-refuses':
      return new GrapevineError('DISK_FAILED', `This node cannot write to its disk: ${reason}`, retry);
    case 'store-failed':
      return new GrapevineError('OUTCOME_UNKNOWN', `The disk failed while this was written: ${reason}`, retry);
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
