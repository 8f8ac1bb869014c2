import { identityHeader } from '@grapevine/shared/contracts/headers.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { publishBatchResponseSchema } from '@grapevine/shared/contracts/messages/publish-batch.ts';
import { operations } from '@grapevine/shared/contracts/operations.ts';
import { leaseCallHeader } from '@grapevine/shared/contracts/queues/queue-api.ts';
import { leaseCallsHeader } from '@grapevine/shared/contracts/queues/work-batch.ts';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import type { ChannelRequest, ChannelResponse } from '@grapevine/shared/node-calls/json-call.ts';
import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import { parseTraceparent, sampledFlag, traceparentHeader } from '@grapevine/shared/telemetry/tracing/traceparent.ts';

/**
 * Length of one request in characters; a longer publish is sent alone. Each character takes up to three bytes, and
 * every node accepts requests of 1 MiB, whatever its settings.
 */
const maxLength = 256 * 1024;

/** With so many batches in progress, a node is busy or its callers wait long, and more batches may be refused. */
const backlogBatches = 16;
/**
 * During a backlog, a principal that has sent this share of the waiting text gets separate batches. A refusal then hits
 * only that principal.
 */
const busiestShare = 0.25;
/**
 * A principal that has sent this much of the waiting text always gets separate batches. A node can then let an import
 * pause without delaying other principals.
 */
const importLength = 64 * 1024;

/** How requests of one kind are combined. */
export interface Combination {
  readonly path: string;
  /** The name of the list in the body. */
  readonly list: string;
  readonly maxItems: number;
  /** Longest time for which a request waits for others, in milliseconds. */
  readonly lingerMs: number;
  /** Whether a batch waits for the callers of the previous batch; see `RequestCombiner`. */
  readonly expectsCallers: boolean;
}

export function publishes(lingerMs: number): Combination {
  const { path } = operations.publishBatch;
  return { path, list: 'publishes', maxItems: limits.publishBatch, lingerMs, expectsCallers: true };
}

/**
 * Requests of workers that each have one job at a time. Jobs take different times, so a batch does not wait for the
 * workers of the previous batch. A batch waits briefly for a request in progress, which may depend on distant nodes.
 */
export const works: Combination = {
  path: operations.workBatch.path,
  list: 'works',
  maxItems: limits.leasedJobs,
  lingerMs: 5,
  expectsCallers: false,
};

/** Where batches go. */
export interface BatchTarget {
  send(request: ChannelRequest): Promise<ChannelResponse>;
  /** Whether a batch would have to wait for a slot at the node now, and so might be refused. */
  isFull(): boolean;
}

/** A request that waits to be sent. */
interface Waiting {
  readonly request: ChannelRequest;
  readonly resolve: (response: ChannelResponse) => void;
  readonly reject: (reason: unknown) => void;
}

/**
 * Sends publishes, or requests of workers, to one node in batches, because a request costs more than storing a message.
 *
 * A batch is sent when no other batch is in progress and the expected callers are there, or else after `lingerMs`. The
 * expected callers are the callers of the previous batch, and the callers that arrived while it was in progress:
 *
 * - One caller that awaits each response is the only caller expected, so it never waits.
 * - Ten such callers share every batch, which is sent as soon as the tenth is back.
 * - Independent callers also arrive during a batch. Each such caller raises the expected number, until batches take
 *   `lingerMs` to fill.
 * - After a pause of `lingerMs`, no caller is expected.
 */
export class RequestCombiner {
  readonly #target: BatchTarget;
  readonly #clock: Clock;
  readonly #combination: Combination;
  #waiting: Waiting[] = [];
  #batchesInProgress = 0;
  #expected = { callers: 0, untilMs: Number.NEGATIVE_INFINITY };
  #timer: Timer | undefined;
  #immediate: NodeJS.Immediate | undefined;

  constructor(target: BatchTarget, clock: Clock, combination: Combination) {
    this.#target = target;
    this.#clock = clock;
    this.#combination = combination;
  }

  /** Sends a request in a batch, and returns the response to this one request. Throws like `NodeChannel.request`. */
  async request(request: ChannelRequest): Promise<ChannelResponse> {
    const { promise, resolve, reject } = Promise.withResolvers<ChannelResponse>();
    const { signal, timeoutMs } = request;
    const abort = (): void => reject(signal?.reason);
    signal?.addEventListener('abort', abort, { once: true });
    const expire = (): void => reject(new NodeFailure('timeout', 'a request got no response in time'));
    // With `unref`, Node keeps its internal list of timers with this duration when the last timer is closed, and need
    // not build a new list for the next request.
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
    // Requests that arrive in this turn of the event loop are still included.
    if (this.#isComplete) this.#immediate ??= setImmediate(() => this.#sendWaiting());
    else this.#timer ??= this.#clock.setTimer(() => this.#sendWaiting(), this.#combination.lingerMs);
  }

  /** Whether waiting for more requests is of no use. */
  get #isComplete(): boolean {
    const { maxItems, lingerMs } = this.#combination;
    if (this.#waiting.length >= maxItems || lingerMs === 0) return true;
    if (this.#batchesInProgress > 0) return false;
    return this.#waiting.length >= this.#expected.callers || this.#clock.monotonicMs() >= this.#expected.untilMs;
  }

  /** Sends all waiting requests, in as many batches as they need. */
  #sendWaiting(): void {
    this.#timer?.close();
    this.#timer = undefined;
    clearImmediate(this.#immediate);
    this.#immediate = undefined;
    const all = this.#waiting;
    this.#waiting = [];
    const mayBeRefused = this.#batchesInProgress >= backlogBatches || this.#target.isFull();
    const length = lengthOf(all);
    const leastLength = mayBeRefused ? Math.min(busiestShare * length, importLength) : importLength;
    for (const part of length >= leastLength ? apartFromBusiest(all, leastLength) : [all]) {
      while (part.length > 0) void this.#sendBatch(this.#take(part));
    }
  }

  async #sendBatch(batch: readonly Waiting[]): Promise<void> {
    const { expectsCallers, lingerMs } = this.#combination;
    this.#batchesInProgress++;
    await this.#deliver(batch);
    this.#batchesInProgress--;
    if (expectsCallers) {
      this.#expected = { callers: batch.length + this.#waiting.length, untilMs: this.#clock.monotonicMs() + lingerMs };
    }
    if (this.#waiting.length > 0) this.#sendSoon();
  }

  /** Removes and returns the requests of the next batch. */
  #take(waiting: Waiting[]): Waiting[] {
    let length = 0;
    const tooMany = waiting.findIndex(({ request }, i) => {
      length += lengthInBatch(request);
      return i > 0 && (i === this.#combination.maxItems || length > maxLength);
    });
    return waiting.splice(0, tooMany === -1 ? waiting.length : tooMany);
  }

  /** Never rejects. */
  async #deliver(waiting: readonly Waiting[]): Promise<void> {
    const [first] = waiting;
    if (first === undefined) return;
    try {
      const response = await this.#target.send({
        ...first.request,
        path: this.#combination.path,
        headers: headersOf(first.request, waiting),
        isMixed: waiting.some(({ request }) => request.principal !== first.request.principal),
        body: batchOf(waiting, this.#combination),
        timeoutMs: Math.max(...waiting.map(({ request }) => request.timeoutMs)),
        // One caller must not end the requests of other callers.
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

/** Returns the requests of each principal that has sent `leastLength`, and then all other requests together. */
function apartFromBusiest(all: readonly Waiting[], leastLength: number): Waiting[][] {
  const byPrincipal = [...Map.groupBy(all, ({ request }) => request.principal).values()];
  const { busiest = [], others = [] } = Object.groupBy(byPrincipal, (own) =>
    lengthOf(own) >= leastLength ? 'busiest' : 'others',
  );
  return [...busiest, others.flat()];
}

function lengthOf(waiting: readonly Waiting[]): number {
  return waiting.reduce((sum, { request }) => sum + lengthInBatch(request), 0);
}

function isTraced({ headers }: ChannelRequest): boolean {
  const parent = parseTraceparent(headers[traceparentHeader]);
  return parent !== undefined && (parent.flags & sampledFlag) !== 0;
}

/** Returns the length of a request in a batch, or slightly more. */
function lengthInBatch({ headers, body = '' }: ChannelRequest): number {
  return body.length + (headers[identityHeader]?.length ?? 0) + 256;
}

/** A batch has the headers of its first request, and the ids by which each worker can abandon its own job. */
function headersOf({ headers }: ChannelRequest, waiting: readonly Waiting[]): ChannelRequest['headers'] {
  if (headers[leaseCallHeader] === undefined) return headers;
  return { ...headers, [leaseCallsHeader]: waiting.map(({ request }) => request.headers[leaseCallHeader]).join() };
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

function responsesIn({ status, body, waitedMs }: ChannelResponse): ChannelResponse[] {
  const parsed = status === 200 ? publishBatchResponseSchema.safeParse(body) : undefined;
  return (parsed?.data?.responses ?? []).map(({ status, body, retryAfter }) => ({
    status,
    body,
    headers: { 'retry-after': retryAfter },
    waitedMs,
  }));
}
