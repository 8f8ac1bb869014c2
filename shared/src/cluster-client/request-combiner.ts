import type { Clock } from '../clock.ts';
import { compiledIfBusy } from '../compiled-schema.ts';
import { identityHeader } from '../contracts/headers.ts';
import { limits } from '../contracts/limits.ts';
import { publishBatchResponseSchema } from '../contracts/publish-batch.ts';
import { requestIdHeader } from '../http/problem-handler.ts';
import { parseTraceparent, sampledFlag, traceparentHeader } from '../tracing/traceparent.ts';
import type { ChannelRequest, ChannelResponse } from './node-channel.ts';
import { NodeFailure } from './node-failure.ts';

/**
 * Longest time in milliseconds for which a publish waits for others. A request in progress usually takes less, but one that
 * waits for distant nodes must not delay the next.
 */
const maxWaitMs = 5;
/** Milliseconds after which a request counts as slow. On a busy machine, requests often take tens of milliseconds. */
const slowMs = 50;
/**
 * Length of one request in characters; a longer publish is sent alone. Each takes up to three bytes, and every node accepts requests of 1 MiB,
 * whatever its settings.
 */
const maxLength = 256 * 1024;
/** A node of an earlier release does not know batches. After this time in milliseconds, it may have been upgraded. */
const retryMs = 30_000;

/** How requests of one kind are combined. */
export interface Combination {
  readonly path: string;
  /** The name of the list in the body. */
  readonly list: string;
  readonly maxItems: number;
  /** Whether the callers of one request often send their next ones together, so that it pays to wait briefly for all of them. */
  readonly waitsForGroup: boolean;
}
const publishes: Combination = {
  path: '/v1/publishes',
  list: 'publishes',
  maxItems: limits.publishBatch,
  waitsForGroup: true,
};
/** Requests of workers that each have one job at a time. Jobs take different times. */
export const works: Combination = {
  path: '/v1/works',
  list: 'works',
  maxItems: limits.leasedJobs,
  waitsForGroup: false,
};

/** A request that waits to be sent. */
interface Waiting {
  readonly request: ChannelRequest;
  readonly resolve: (response: ChannelResponse | Promise<ChannelResponse>) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Sends publishes, or requests of workers, to one node. Those that arrive in the same turn of the event loop, or while earlier ones are in progress,
 * become one request, because a request costs more than storing a message. A single one is sent as it is.
 */
export class RequestCombiner {
  readonly #send: (request: ChannelRequest) => Promise<ChannelResponse>;
  readonly #flush: (() => void) | undefined;
  readonly #clock: Clock;
  readonly #combination: Combination;
  #waiting: Waiting[] = [];
  /** Start times of the requests in progress, oldest first. */
  readonly #underWay = new Set<{ readonly startedMs: number }>();
  /** How many were combined in the request that ended last, and when it ended. */
  #lastSize = 1;
  #lastEndMs = Number.NEGATIVE_INFINITY;
  #timer: NodeJS.Timeout | undefined;
  #immediate: NodeJS.Immediate | undefined;
  #knowsBatchesFromMs = 0;

  /** `flush` is called after sending requests that have waited for the event loop here, so that they need not wait for it again. */
  constructor(
    send: (request: ChannelRequest) => Promise<ChannelResponse>,
    clock: Clock,
    combination = publishes,
    flush?: () => void,
  ) {
    this.#flush = flush;
    this.#send = send;
    this.#clock = clock;
    this.#combination = combination;
  }

  /** Whether the next request will probably be combined with others: some are waiting or in progress, and the node is not slow. */
  get isShared(): boolean {
    const [oldest] = this.#underWay;
    if (oldest === undefined) return this.#waiting.length > 0;
    return this.#clock.monotonicMs() - oldest.startedMs < slowMs;
  }

  /** Sends a request. Returns and throws the same as if it had been sent by itself. */
  async request(request: ChannelRequest): Promise<ChannelResponse> {
    // The trace contains the node's part of a request only if the request is sent by itself.
    if (isTraced(request) || this.#clock.monotonicMs() < this.#knowsBatchesFromMs) return this.#send(request);
    const { promise, resolve, reject } = Promise.withResolvers<ChannelResponse>();
    const { signal, timeoutMs } = request;
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener('abort', abort, { once: true });
    const timer = setTimeout(() => reject(new NodeFailure('timeout', 'a request got no response in time')), timeoutMs);
    // Node keeps its list of such timers when the last one is cleared, and need not build another for the next request.
    timer.unref();
    this.#waiting.push({ request, resolve, reject });
    this.#sendSoon();
    try {
      return await promise;
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    }
  }

  #sendSoon(): void {
    if (this.#isGroupComplete) this.#immediate ??= setImmediate(() => this.#sendWaiting());
    else this.#timer ??= setTimeout(() => this.#sendWaiting(), maxWaitMs);
  }

  /**
   * Whether the waiting requests should be sent now. The callers of one request get their responses together and often publish again
   * together, so shortly after a request, the next one waits until it is as large.
   */
  get #isGroupComplete(): boolean {
    if (this.#underWay.size > 0) return false;
    if (!this.#combination.waitsForGroup) return true;
    return this.#waiting.length >= this.#lastSize || this.#clock.monotonicMs() - this.#lastEndMs >= maxWaitMs;
  }

  #sendWaiting(): void {
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#immediate = undefined;
    if (this.#waiting.length === 0) return;
    const request = { startedMs: this.#clock.monotonicMs() };
    this.#underWay.add(request);
    const next = this.#take();
    void this.#deliver(next).then(() => {
      this.#underWay.delete(request);
      this.#lastSize = next.length;
      this.#lastEndMs = this.#clock.monotonicMs();
      // The callers that have just got their responses may send their next requests in this turn of the event loop.
      if (this.#waiting.length > 0) this.#sendSoon();
    });
    this.#flush?.();
    if (this.#waiting.length > 0) this.#sendSoon();
  }

  /** Removes and returns those that are sent next. */
  #take(): Waiting[] {
    let length = 0;
    const tooMany = this.#waiting.findIndex(({ request }, i) => {
      length += lengthInBatch(request);
      return i > 0 && (i === this.#combination.maxItems || length > maxLength);
    });
    return this.#waiting.splice(0, tooMany === -1 ? this.#waiting.length : tooMany);
  }

  /** Never rejects. */
  async #deliver(waiting: readonly Waiting[]): Promise<void> {
    const [first] = waiting;
    if (first === undefined) return;
    if (waiting.length === 1) return this.#sendAlone(waiting);
    try {
      const response = await this.#send({
        ...first.request,
        path: this.#combination.path,
        body: batchOf(waiting, this.#combination),
        timeoutMs: Math.max(...waiting.map(({ request }) => request.timeoutMs)),
        signal: undefined,
      });
      if (response.status === 404) {
        this.#knowsBatchesFromMs = this.#clock.monotonicMs() + retryMs;
        return await this.#sendAlone(waiting);
      }
      const responses = responsesIn(response);
      // An error of the whole request applies to each of its parts.
      for (const [i, { resolve }] of waiting.entries()) resolve(responses[i] ?? response);
    } catch (error) {
      for (const { reject } of waiting) reject(error);
    }
  }

  async #sendAlone(waiting: readonly Waiting[]): Promise<void> {
    const responses = waiting.map(({ request, resolve }) => {
      const response = this.#send(request);
      resolve(response);
      return response;
    });
    await Promise.allSettled(responses);
  }
}

function isTraced({ headers }: ChannelRequest): boolean {
  const parent = parseTraceparent(headers[traceparentHeader]);
  return parent !== undefined && (parent.flags & sampledFlag) !== 0;
}

/** Returns the length of a request in a batch, or slightly more. */
function lengthInBatch({ headers, body = '' }: ChannelRequest): number {
  return body.length + (headers[identityHeader]?.length ?? 0) + 256;
}

/** Returns the body of a batch. The requests are JSON already. */
function batchOf(waiting: readonly Waiting[], { list }: Combination): string {
  const items = waiting.map(({ request: { headers, workGroup, body } }) => {
    const identity = JSON.stringify(headers[identityHeader]);
    const requestId = headers[requestIdHeader];
    const id = requestId === undefined ? '' : `"requestId":${JSON.stringify(requestId)},`;
    const group = workGroup === undefined ? '' : `"group":${JSON.stringify(workGroup)},`;
    return `{"identity":${identity},${id}${group}"request":${body}}`;
  });
  return `{"${list}":[${items.join(',')}]}`;
}

function responsesIn({ status, body }: ChannelResponse): ChannelResponse[] {
  const parsed = status === 200 ? compiledIfBusy(publishBatchResponseSchema).safeParse(body) : undefined;
  return (parsed?.data?.responses ?? []).map(({ status, body, retryAfter }) => ({
    status,
    body,
    headers: { 'retry-after': retryAfter },
  }));
}
