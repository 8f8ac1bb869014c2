import type { MessageInitShape } from '@bufbuild/protobuf';
import type { Caller } from '@grapevine/bff-core/cluster-client/caller.ts';
import { afterStoring } from '@grapevine/bff-core/cluster-client/nodes/responses.ts';
import { refusedMessages } from '@grapevine/bff-core/cluster-client/refused-messages.ts';
import { limits } from '@grapevine/shared/contracts/limits.ts';
import { isEndUser } from '@grapevine/shared/end-users/end-user.ts';
import { catalogue } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError, toGrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { PublishStreamRequest, PublishStreamResponseSchema } from '../generated/grapevine/v1/messages_pb.ts';
import { ReadAhead } from '../rpc/read-ahead.ts';
import { errorDetail } from '../rpc/rpc-errors.ts';
import { type Publication, publishedView, readPublication } from './publish.ts';
import type { StreamPorts } from './stream-ports.ts';

/** What became of one message. */
type PublishStreamResult = MessageInitShape<typeof PublishStreamResponseSchema>;

/** Messages of one stream that wait while others are being stored: enough for the next two requests to a node. */
const maxWaiting = 2 * limits.publishBatch;
/** The same limit in characters of the waiting messages' bodies and headers. The last message may exceed the limit. */
const maxWaitingLength = 512 * 1024;
/**
 * Characters of bodies and headers in one request. A character takes up to three bytes, and every node accepts requests
 * of 1 MiB.
 */
const maxRequestLength = 256 * 1024;

/** Mean milliseconds between two attempts while no node accepts messages. */
const retryMs = 250;

/**
 * Stores messages of one client as they arrive, and returns one response per message, in the same order. While a
 * request to a node is in progress, the next messages are collected, so that a fast client shares each flush of the
 * disk among many messages. There is one request at a time, and all go to the same node while it is available, so the
 * messages keep their order.
 */
export async function* publishStream(
  ports: StreamPorts,
  caller: Caller,
  requests: AsyncIterable<PublishStreamRequest>,
): AsyncGenerator<PublishStreamResult, void, undefined> {
  const { closing } = ports;
  const incoming = new ReadAhead(publicationsOf(requests), {
    maxItems: maxWaiting,
    maxSize: maxWaitingLength,
    sizeOf: lengthOf,
  });
  const stop = (): void => incoming.stop();
  closing.addEventListener('abort', stop, { once: true });
  if (closing.aborted) stop();
  const storeNext = async (): Promise<readonly PublishStreamResult[]> =>
    store(ports, caller, await incoming.take(requestSize));
  try {
    for (let storing = storeNext(); ;) {
      const responses = await storing;
      if (responses.length === 0) break;
      // Storing begins before the client reads the responses, so that the disk does not wait for the client.
      storing = storeNext();
      storing.catch(() => {});
      for (const response of responses) yield response;
    }
    if (closing.aborted) {
      throw new GrapevineError(
        'UNAVAILABLE',
        'This instance is stopping. Open the stream again, and send the messages without a response again.',
      );
    }
  } finally {
    closing.removeEventListener('abort', stop);
    stop();
  }
}

/** Yields the decoded messages. An invalid message is replaced by its error. */
async function* publicationsOf(
  requests: AsyncIterable<PublishStreamRequest>,
): AsyncGenerator<Publication | GrapevineError, void, undefined> {
  for await (const request of requests) yield publicationOf(request);
}

function publicationOf(request: PublishStreamRequest): Publication | GrapevineError {
  try {
    return readPublication(request);
  } catch (error) {
    return toGrapevineError(error);
  }
}

function lengthOf(one: Publication | GrapevineError): number {
  if (one instanceof GrapevineError) return 0;
  const { body, headers } = one.draft;
  return Object.entries(headers).reduce((sum, [name, value]) => sum + name.length + value.length, body.length);
}

/** Returns how many of the waiting messages, from the first, fit into one request. */
function requestSize(waiting: readonly (Publication | GrapevineError)[]): number {
  let length = 0;
  const end = waiting.findIndex((one, i) => {
    length += lengthOf(one);
    return i === limits.publishBatch || (i > 0 && length > maxRequestLength) || !canShare(one, waiting[0]);
  });
  return end === -1 ? waiting.length : end;
}

function canShare(one: Publication | GrapevineError, first: Publication | GrapevineError | undefined): boolean {
  if (one instanceof GrapevineError || first === undefined || first instanceof GrapevineError) return one === first;
  // After an unknown outcome, only messages with idempotency keys can be sent again.
  const [hasKey, firstHasKey] = [one, first].map(({ draft }) => draft.idempotencyKey !== undefined);
  const waitsAlike = one.acks === first.acks && one.timeoutMs === first.timeoutMs;
  return waitsAlike && one.requireAcks === first.requireAcks && hasKey === firstHasKey;
}

async function store(
  ports: StreamPorts,
  caller: Caller,
  batch: readonly (Publication | GrapevineError)[],
): Promise<readonly PublishStreamResult[]> {
  const publications = batch.flatMap((one) => (one instanceof GrapevineError ? [] : [one]));
  const [first] = publications;
  if (first === undefined) return batch.map(failed);
  const { cluster, clock, random, closing, requestTimeoutMs } = ports;
  const { draft: _draft, ...concern } = first;
  const messages = publications.map(({ draft }) => draft);
  const deadlineMs = clock.monotonicMs() + requestTimeoutMs;
  for (;;) {
    try {
      const affinity = caller.identity.subject;
      const { results, token } = await cluster.publish(caller, { messages, ...concern }, affinity);
      return results.map((result) => ({ result: { case: 'published', value: publishedView(result, token) } }));
    } catch (thrown) {
      if (caller.signal?.aborted === true) throw thrown;
      const error = toGrapevineError(thrown);
      if (isPassing(error, caller) && !closing.aborted && clock.monotonicMs() < deadlineMs) {
        await pause(retryMs * (0.5 + random.float()), caller.signal);
        continue;
      }
      const full = error.code === 'QUEUE_FULL' ? refusedMessages(error) : [];
      if (full.length > 0) {
        const others = publications.filter((_, i) => !full.includes(i));
        const results = (await store(ports, caller, others)).values();
        return publications.map((_, i) => (full.includes(i) ? undefined : results.next().value) ?? failed(error));
      }
      // The node rejects a whole request if one message is invalid. Halving finds that message in a few requests, and
      // sending one half after the other keeps the order.
      if (messages.length > 1 && !catalogue[error.code].retryable && !afterStoring.has(error.code)) {
        const half = Math.ceil(messages.length / 2);
        const earlier = await store(ports, caller, publications.slice(0, half));
        return [...earlier, ...(await store(ports, caller, publications.slice(half)))];
      }
      return messages.map(() => failed(error));
    }
  }
}

/**
 * Whether the cause of an error usually passes soon. A message without an idempotency key is then certainly not stored.
 * A service gets `RATE_LIMITED` only for its share of a node, while the quotas of an end user can last for hours.
 */
function isPassing({ code }: GrapevineError, { identity }: Caller): boolean {
  return code === 'OVERLOADED' || code === 'UNAVAILABLE' || (code === 'RATE_LIMITED' && !isEndUser(identity));
}

function failed(reason: unknown): PublishStreamResult {
  return { result: { case: 'error', value: errorDetail(toGrapevineError(reason)) } };
}
