import { identityHeader } from '../../../contracts/headers.ts';
import { compiledIfBusy } from '../../../contracts/input/compiled-schema.ts';
import { limits } from '../../../contracts/limits.ts';
import { publishBatchResponseSchema } from '../../../contracts/messages/publish-batch.ts';
import { operations } from '../../../contracts/operations.ts';
import { requestIdHeader } from '../../../http/problem-handler.ts';
import type { ChannelRequest, ChannelResponse } from '../../../node-calls/json-call.ts';
import { NodeFailure } from '../../../node-calls/node-failure.ts';
import type { Clock, Timer } from '../../../ports/clock.ts';
import { parseTraceparent, sampledFlag, traceparentHeader } from '../../../telemetry/tracing/traceparent.ts';

/**
 * Longest time in milliseconds for which a publish waits for others. A request in progress usually takes less, but one
 * that waits for distant nodes must not delay the next.
 */
const usualWaitMs = 5;
/**
 * After a batch of n publishes, the next ones wait up to n milliseconds for others: at least `usualWaitMs`, and at most
 * this many. So the wait grows only above 1,000 publishes a second, where signing and flushing a segment every few
 * milliseconds would keep the nodes busy.
 */
const longestWaitMs = 15;
/** Milliseconds after which a request counts as slow. On a busy machine, requests often take tens of milliseconds. */
const slowMs = 50;
/**
 * Length of one request in characters; a longer publish is sent alone. Each takes up to three bytes, and every node
 * accepts requests of 1 MiB, whatever its settings.
 */
const maxLength = 256 * 1024;

/** How requests of one kind are combined. */
export interface Combination {
  readonly path: string;
  /** The name of the list in the body. */
  readonly list: string;
  readonly maxItems: number;
  /**
   * Whether the callers of one request often send their next ones together, so that it pays to wait briefly for all of
   * them.
   */
  readonly waitsForGroup: boolean;
}
const publishes: Combination = {
  path: operations.publishBatch.path,
  list: 'publishes',
  maxItems: limits.publishBatch,
  waitsForGroup: true,
};
/**
 * Requests of workers that each have one job at a time. Jobs take different times, so a batch does not wait for the
 * workers of the previous one.
 */
export const works: Combination = {
  path: operations.workBatch.path,
  list: 'works',
  maxItems: limits.leasedJobs,
  waitsForGroup: false,
};

/** A request that waits to be sent. */
interface Waiting {
  readonly request: ChannelRequest;
  readonly resolve: (response: ChannelResponse) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Sends publishes, or requests of workers, to one node. Those that arrive in the same turn of the event loop, or while
 * earlier ones are in progress, become one batch, because a request costs more than storing a message.
 */
export class RequestCombiner {
  readonly #send: (request: ChannelRequest) => Promise<ChannelResponse>;
  readonly #clock: Clock;
  readonly #combination: Combination;
  #waiting: Waiting[] = [];
  /** Start times of the requests in progress, oldest first. */
  readonly #underWay = new Set<{ readonly startedMs: number }>();
  /** How many were combined in the request that ended last, and when it ended. */
  #lastSize = 1;
  #lastEndMs = Number.NEGATIVE_INFINITY;
  /** How long the next request may wait. */
  #waitMs = usualWaitMs;
  #timer: Timer | undefined;
  #immediate: NodeJS.Immediate | undefined;

  constructor(send: (request: ChannelRequest) => Promise<ChannelResponse>, clock: Clock, combination = publishes) {
    this.#send = send;
    this.#clock = clock;
    this.#combination = combination;
  }

  /**
   * Whether the next request will probably be combined with others: some are waiting or in progress, and the node is
   * not slow.
   */
  get isShared(): boolean {
    const [oldest] = this.#underWay;
    if (oldest === undefined) return this.#waiting.length > 0;
    return this.#clock.monotonicMs() - oldest.startedMs < slowMs;
  }

  /** Sends a request in a batch, and returns its own response. Throws like `NodeChannel.request`. */
  async request(request: ChannelRequest): Promise<ChannelResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<ChannelResponse>();
    const { signal, timeoutMs } = request;
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener('abort', abort, { once: true });
    const expire = (): void => reject(new NodeFailure('timeout', 'a request got no response in time'));
    // With `unref`, Node keeps its list of such timers when the last one is closed, and need not build another for the
    // next request.
    const timer = this.#clock.setTimer(expire, timeoutMs).unref();
    // A traced request is sent alone, because a batch can belong to only one trace.
    if (isTraced(request)) void this.#deliver([{ request, resolve, reject }]);
    else this.#enqueue({ request, resolve, reject });
    try {
      return await promise;
    } finally {
      timer.close();
      signal?.removeEventListener('abort', abort);
    }
  }

  #enqueue(waiting: Waiting): void {
    this.#waiting.push(waiting);
    this.#sendSoon();
  }

  #sendSoon(): void {
    if (this.#isGroupComplete) this.#immediate ??= setImmediate(() => this.#sendWaiting());
    else this.#timer ??= this.#clock.setTimer(() => this.#sendWaiting(), this.#waitMs);
  }

  /**
   * Whether the waiting requests should be sent now. The callers of one request get their responses together and often
   * publish again together, so shortly after a request, the next one waits until it is as large.
   */
  get #isGroupComplete(): boolean {
    if (this.#underWay.size > 0) return false;
    if (!this.#combination.waitsForGroup) return true;
    return this.#waiting.length >= this.#lastSize || this.#clock.monotonicMs() - this.#lastEndMs >= this.#waitMs;
  }

  #sendWaiting(): void {
    this.#timer?.close();
    this.#timer = undefined;
    this.#immediate = undefined;
    if (this.#waiting.length === 0) return;
    const next = this.#take();
    // If some did not fit, waiting longer would not make the requests larger.
    const mayGrow = this.#combination.waitsForGroup && this.#waiting.length === 0;
    this.#waitMs = mayGrow ? Math.min(Math.max(next.length, usualWaitMs), longestWaitMs) : usualWaitMs;
    const request = { startedMs: this.#clock.monotonicMs() };
    this.#underWay.add(request);
    void this.#deliver(next).then(() => {
      this.#underWay.delete(request);
      this.#lastSize = next.length;
      this.#lastEndMs = this.#clock.monotonicMs();
      // The callers that have just got their responses may send their next requests in this turn of the event loop.
      if (this.#waiting.length > 0) this.#sendSoon();
    });
    if (this.#waiting.length > 0) this.#sendSoon();
  }

  /** Removes and returns the requests that are sent next. */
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
    try {
      const response = await this.#send({
        ...first.request,
        path: this.#combination.path,
        body: batchOf(waiting, this.#combination),
        timeoutMs: Math.max(...waiting.map(({ request }) => request.timeoutMs)),
        // One caller must not end the requests of others.
        signal: waiting.length === 1 ? first.request.signal : undefined,
      });
      const responses = responsesIn(response);
      // An error of the whole request applies to each of its parts.
      for (const [i, { resolve }] of waiting.entries()) resolve(responses[i] ?? response);
    } catch (error) {
      for (const { reject } of waiting) reject(error);
    }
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
