import { type Grapevine, GrapevineError, type Publication } from '@grapevine/client/connect.ts';
import { pause } from '@grapevine/shared/cluster-client/pause.ts';
import type { IncomingConfig } from '@grapevine/shared/config/schema.ts';
import type { Logger } from 'pino';
import { deadLetterForms } from './dead-letter.ts';
import type { Draft } from './incoming-drafts.ts';

/** Messages in one request: the API's limit. */
const maxRequestItems = 100;
/** Bytes of JSON in a request with several messages: well below the API's limit of 2 MiB. */
const maxRequestBytes = 512 * 1024;
/** Requests at the same time. More of them hide the time that each one takes; a node stores them together. */
const lanes = 4;
/** A queue that is full for a few seconds only slows the route down, as it is meant to. */
const attemptsBeforeWarning = 10;
/** Reasons for which a whole request can be refused because of one message in it. */
const causedByContent: readonly string[] = ['PAYLOAD_TOO_LARGE', 'INVALID_ARGUMENT', 'FORBIDDEN'];
/** Reasons that lie in the configuration, not in the message. */
const causedByCredentials: readonly string[] = ['UNAUTHENTICATED', 'REVOKED', 'UNKNOWN_CELL', 'WRONG_CELL'];

/**
 * Publishes the messages of an incoming route. Those with the same key go in one request after the other, so that they keep their order,
 * and so do all without a key.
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
   * Returns how many messages were rejected. These are in the dead-letter topic, with the reason. Throws if the cluster accepts nothing at
   * present, or not from this bridge; repeating the call stores nothing twice.
   */
  async publish(drafts: readonly Draft[], signal: AbortSignal): Promise<number> {
    for (const draft of drafts) if (draft.defect !== undefined) await this.#bury(draft, draft.defect, signal);
    const intact = drafts.filter(({ defect }) => defect === undefined);
    const rejected = await Promise.all(lanesOf(intact).map((lane) => this.#publishInOrder(lane, signal)));
    return rejected.reduce((sum, count) => sum + count, drafts.length - intact.length);
  }

  /** Publishes messages of the route about itself. Throws if one is refused. */
  async publishOwn(messages: readonly Publication[], signal: AbortSignal): Promise<void> {
    const [refusal] = messages.length === 0 ? [] : (await this.#refusalsOf(messages, signal)).filter(Boolean);
    if (refusal !== undefined) throw refusal;
  }

  async #publishInOrder(drafts: readonly Draft[], signal: AbortSignal): Promise<number> {
    let rejected = 0;
    for (const request of requestsOf(drafts)) {
      const publications = request.map(({ publication }) => publication);
      const refusals = await this.#refusalsWhenRoom(publications, signal);
      for (const [i, draft] of request.entries()) {
        const refusal = refusals[i];
        if (refusal === undefined) continue;
        if (this.#lacksPermission(refusal)) throw refusal;
        await this.#bury(draft, refusal.message, signal);
        rejected += 1;
      }
    }
    return rejected;
  }

  /** Like `#refusalsOf`, but waits while a work queue is full. The other system keeps the later messages meanwhile. */
  async #refusalsWhenRoom(
    messages: readonly Publication[],
    signal: AbortSignal,
  ): Promise<(GrapevineError | undefined)[]> {
    for (let attempt = 1; ; attempt++) {
      try {
        return await this.#refusalsOf(messages, signal);
      } catch (error) {
        if (!(error instanceof GrapevineError && error.code === 'QUEUE_FULL')) throw error;
        if (attempt === attemptsBeforeWarning)
          this.#logger.warn({ reason: error.message }, 'messages wait for a full queue');
        await pause((error.retryAfterSeconds ?? 1) * 1_000, signal);
        signal.throwIfAborted();
      }
    }
  }

  /** If subjects choose the topic, one message can name a topic that the bridge is not meant to write. */
  #lacksPermission({ code }: GrapevineError): boolean {
    return code === 'FORBIDDEN' && !this.#config.topic.includes('{subject}');
  }

  /** Publishes messages, and returns for each why it was refused for good, or undefined. Throws for all other failures. */
  async #refusalsOf(messages: readonly Publication[], signal: AbortSignal): Promise<(GrapevineError | undefined)[]> {
    let refusals: (GrapevineError | undefined)[] = [];
    try {
      const { acks } = this.#config;
      const results = await this.#grapevine.publishAll(messages, {
        acks,
        requireAcks: acks > 1,
        inOrder: true,
        signal,
      });
      refusals = results.map(({ error }) => error);
    } catch (error) {
      if (!(error instanceof GrapevineError && causedByContent.includes(error.code))) throw error;
      if (messages.length === 1) return [error];
      for (const message of messages) refusals.push(...(await this.#refusalsOf([message], signal)));
    }
    const failure = refusals.find((error) => error && (error.retryable || causedByCredentials.includes(error.code)));
    if (failure !== undefined) throw failure;
    return refusals;
  }

  async #bury(draft: Draft, reason: string, signal: AbortSignal): Promise<void> {
    let refusal: GrapevineError | undefined;
    for (const letter of deadLetterForms(this.#route, draft, reason)) {
      [refusal] = await this.#refusalsOf([letter], signal);
      if (refusal === undefined) break;
    }
    if (refusal !== undefined) throw refusal;
    this.#logger.error({ origin: draft.origin, reason }, 'a message cannot be copied; it is a dead letter');
  }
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

function* requestsOf(drafts: readonly Draft[]): Generator<readonly Draft[]> {
  let request: Draft[] = [];
  let bytes = 0;
  for (const draft of drafts) {
    const size = Buffer.byteLength(JSON.stringify(draft.publication));
    if (request.length === maxRequestItems || (request.length > 0 && bytes + size > maxRequestBytes)) {
      yield request;
      [request, bytes] = [[], 0];
    }
    request.push(draft);
    bytes += size;
  }
  if (request.length > 0) yield request;
}
