import { type Grapevine, GrapevineError, type Publication } from '@grapevine/client/connect.ts';
import { isTooLarge } from '@grapevine/client/transport/json-request.ts';
import type { IncomingConfig } from '@grapevine/shared/config/schema.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { Logger } from 'pino';
import { deadLetterForms } from './dead-letter.ts';
import type { Draft } from './incoming-drafts.ts';

/** Messages in one request: the API's limit. */
const maxRequestItems = 100;
/** Bytes of JSON in a request with several messages: well below the API's limit of 2 MiB. */
const maxRequestBytes = 512 * 1024;
/** Requests at the same time. Concurrent requests hide the latency of each request; a node stores them together. */
const lanes = 4;
/** A queue that is full for a few seconds only slows the route down, as it is meant to. */
const attemptsBeforeWarning = 10;
/** Error codes, apart from size limits, with which a whole request can be refused because of one message in it. */
const causedByContent: readonly string[] = ['INVALID_ARGUMENT', 'FORBIDDEN'];
/** Reasons that lie in the configuration, not in the message. */
const causedByCredentials: readonly string[] = ['UNAUTHENTICATED', 'REVOKED', 'UNKNOWN_CELL', 'WRONG_CELL'];

/** The messages that a source with receipts has returned together. Messages that were left out have no draft. */
export interface Batch {
  readonly count: number;
  readonly receiptOf: (start: number, end: number) => Publication;
}

/** With `atomic`, a request is stored as a whole or not at all. */
interface RequestOptions {
  readonly signal: AbortSignal;
  readonly atomic?: boolean;
}

/**
 * Publishes the messages of an incoming route. Messages with the same key are sent in consecutive requests, so that
 * they keep their order. The same holds for all messages without a key.
 */
export class InOrderPublisher {
  readonly #route: string;
  readonly #config: Pick<IncomingConfig, 'acks' | 'topic'>;
  readonly #grapevine: Pick<Grapevine, 'publishAll'>;
  readonly #logger: Logger;

  /** `route`: the name of its topics, `bridge/NAME`. */
  constructor(
    route: string,
    config: Pick<IncomingConfig, 'acks' | 'topic'>,
    grapevine: Pick<Grapevine, 'publishAll'>,
    logger: Logger,
  ) {
    this.#route = route;
    this.#config = config;
    this.#grapevine = grapevine;
    this.#logger = logger;
  }

  /**
   * Returns how many messages were rejected. Rejected messages are in the dead-letter topic, with the reason. Throws if
   * the cluster accepts nothing at present, or not from this bridge; repeating the call stores nothing twice.
   */
  async publish(drafts: readonly Draft[], signal: AbortSignal): Promise<number> {
    for (const draft of drafts) if (draft.defect !== undefined) await this.#bury(draft, draft.defect, signal);
    const intact = drafts.filter(({ defect }) => defect === undefined);
    const failed = new AbortController();
    const ended = AbortSignal.any([signal, failed.signal]);
    const publishing = lanesOf(intact).map((lane) => this.#publishInOrder(lane, ended));
    const rejected = await Promise.all(publishing).catch((error: unknown) => {
      // A lane that waits for free space would otherwise continue beside the next attempt, and after the route has
      // stopped.
      failed.abort();
      throw error;
    });
    return rejected.reduce((sum, count) => sum + count, drafts.length - intact.length);
  }

  /**
   * Like `publish`, but one request after the other, each with the receipt for its messages. A request that is refused
   * is halved until the refused message is alone. That message's dead letter then goes with the receipt.
   */
  async publishWithReceipts(drafts: readonly Draft[], batch: Batch, signal: AbortSignal): Promise<number> {
    const open = drafts.length === 0 ? [drafts] : [...requestsOf(drafts, maxRequestItems - 1)];
    let rejected = 0;
    for (let start = 0; start < batch.count;) {
      const request = open.shift() ?? [];
      const end = open[0]?.[0]?.index ?? batch.count;
      const receipt = batch.receiptOf(start, end);
      const defect = request.find((draft) => draft.defect !== undefined)?.defect;
      const reason = defect ?? (await this.#reasonAgainst(request, receipt, signal));
      if (reason !== undefined && request.length > 1) {
        const half = Math.ceil(request.length / 2);
        open.unshift(request.slice(0, half), request.slice(half));
        continue;
      }
      if (reason !== undefined && request[0] !== undefined) {
        await this.#bury(request[0], reason, signal, receipt);
        rejected += 1;
      }
      start = end;
    }
    return rejected;
  }

  /**
   * Publishes drafts with their receipt, or returns why they were refused. For a single draft, only a permanent refusal
   * is returned.
   */
  async #reasonAgainst(
    drafts: readonly Draft[],
    receipt: Publication,
    signal: AbortSignal,
  ): Promise<string | undefined> {
    const messages = [...drafts.map(({ publication }) => publication), receipt];
    const options = { signal, atomic: true };
    // A queue may never have enough free space for the whole batch, so a batch does not wait for `QUEUE_FULL` to end.
    const refusals = await (drafts.length > 1
      ? this.#refusalsOf(messages, options).catch((error) => (isQueueFull(error) ? [error] : Promise.reject(error)))
      : this.#refusalsAfterWaiting(messages, options));
    const refusal = refusals.find(Boolean);
    if (refusal === undefined) return undefined;
    const isOfReceipt = refusals.indexOf(refusal) === drafts.length;
    if (isOfReceipt || this.#isPermissionMissing(refusal)) throw refusal;
    return refusal.message;
  }

  /** Publishes messages of the route about itself. Throws if one is refused. */
  async publishOwn(messages: readonly Publication[], signal: AbortSignal): Promise<void> {
    const [refusal] = messages.length === 0 ? [] : (await this.#refusalsOf(messages, { signal })).filter(Boolean);
    if (refusal !== undefined) throw refusal;
  }

  async #publishInOrder(drafts: readonly Draft[], signal: AbortSignal): Promise<number> {
    let rejected = 0;
    for (const request of requestsOf(drafts, maxRequestItems)) {
      const publications = request.map(({ publication }) => publication);
      const refusals = await this.#refusalsAfterWaiting(publications, { signal });
      for (const [i, draft] of request.entries()) {
        const refusal = refusals[i];
        if (refusal === undefined) continue;
        if (this.#isPermissionMissing(refusal)) throw refusal;
        await this.#bury(draft, refusal.message, signal);
        rejected += 1;
      }
    }
    return rejected;
  }

  /** Like `#refusalsOf`, but waits while a work queue is full. The other system keeps the later messages meanwhile. */
  async #refusalsAfterWaiting(
    messages: readonly Publication[],
    options: RequestOptions,
  ): Promise<(GrapevineError | undefined)[]> {
    const { signal } = options;
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#refusalsOf(messages, options);
      } catch (error) {
        if (!isQueueFull(error)) throw error;
        if (attempt === attemptsBeforeWarning)
          this.#logger.warn({ reason: error.message }, 'messages wait for room in a full queue');
        await pause((error.retryAfterSeconds ?? 1) * 1_000, signal);
        signal.throwIfAborted();
      }
    }
  }

  /** If subjects choose the topic, one message can name a topic that the bridge is not meant to write. */
  #isPermissionMissing({ code }: GrapevineError): boolean {
    return code === 'FORBIDDEN' && !this.#config.topic.includes('{subject}');
  }

  /**
   * Publishes messages, and returns per message why it was refused for good, or undefined. Throws for all other
   * failures.
   */
  async #refusalsOf(
    messages: readonly Publication[],
    options: RequestOptions,
  ): Promise<(GrapevineError | undefined)[]> {
    let refusals: (GrapevineError | undefined)[] = [];
    try {
      const { acks } = this.#config;
      const results = await this.#grapevine.publishAll(messages, {
        acks,
        requireAcks: acks > 1,
        inOrder: true,
        ...options,
      });
      refusals = results.map(({ error }) => error);
    } catch (error) {
      if (!(error instanceof GrapevineError && (causedByContent.includes(error.code) || isTooLarge(error))))
        throw error;
      if (messages.length === 1 || options.atomic) return [error];
      for (const message of messages) refusals.push(...(await this.#refusalsOf([message], options)));
    }
    const failure = refusals.find((error) => error && (error.retryable || causedByCredentials.includes(error.code)));
    if (failure !== undefined) throw failure;
    return refusals;
  }

  async #bury(draft: Draft, reason: string, signal: AbortSignal, receipt?: Publication): Promise<void> {
    let refusal: GrapevineError | undefined;
    for (const letter of deadLetterForms(this.#route, draft, reason)) {
      const messages = receipt === undefined ? [letter] : [letter, receipt];
      refusal = (await this.#refusalsOf(messages, { signal, atomic: receipt !== undefined })).find(Boolean);
      if (refusal === undefined) break;
    }
    if (refusal !== undefined) throw refusal;
    this.#logger.error({ origin: draft.origin, reason }, 'a message cannot be copied; it is a dead letter');
  }
}

function isQueueFull(error: unknown): error is GrapevineError {
  return error instanceof GrapevineError && error.code === 'QUEUE_FULL';
}

/** Divides messages so that all with the same key are in one list. */
function lanesOf(drafts: readonly Draft[]): readonly (readonly Draft[])[] {
  const all = Array.from({ length: lanes }, (): Draft[] => []);
  const laneOf = new Map<string | undefined, Draft[] | undefined>();
  for (const draft of drafts) {
    const { key } = draft.publication;
    if (!laneOf.has(key)) laneOf.set(key, all[laneOf.size % lanes]);
    laneOf.get(key)?.push(draft);
  }
  return all;
}

function* requestsOf(drafts: readonly Draft[], maxItems: number): Generator<readonly Draft[]> {
  let request: Draft[] = [];
  let bytes = 0;
  for (const draft of drafts) {
    const size = Buffer.byteLength(JSON.stringify(draft.publication));
    if (request.length === maxItems || (request.length > 0 && bytes + size > maxRequestBytes)) {
      yield request;
      [request, bytes] = [[], 0];
    }
    request.push(draft);
    bytes += size;
  }
  if (request.length > 0) yield request;
}
