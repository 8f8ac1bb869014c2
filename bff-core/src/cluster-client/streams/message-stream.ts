import type { Readable } from 'node:stream';
import { encodeRequest } from '@grapevine/shared/contracts/encode-request.ts';
import { tokenSchema } from '@grapevine/shared/contracts/input/identifiers.ts';
import type { RequestOf } from '@grapevine/shared/contracts/operations.ts';
import { expiredEvent } from '@grapevine/shared/contracts/positions/expired-history.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { NodeFailure } from '@grapevine/shared/node-calls/node-failure.ts';
import { type Backoff, jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import { ZodError } from 'zod';
import type { Caller } from '../caller.ts';
import { type ClusterCalls, streams } from '../nodes/cluster-calls.ts';
import { publishAffinity } from '../nodes/node-directory.ts';
import { failureAsError, mayRetryElsewhere } from '../nodes/responses.ts';
import { eventBatches } from './event-stream.ts';

/** One kind of events in the streams of nodes. */
export interface EventFormat<Event> {
  /** The `event` field of events of this kind. */
  readonly event: string;
  readonly streamQuery: RequestOf<'stream'>;
  readonly decode: (token: string, data: unknown) => Event;
  /**
   * Called before the stream skips events that have expired. `present` covers everything that the stream's node has.
   */
  readonly onExpired?: (present: string) => void;
}

/** The pause after every node failed. Without it, all streams of a process would reconnect at the same moment. */
export const reconnects: Backoff = { firstMs: 100, maxMs: 2_000 };

/**
 * Returns the events of all topics after `from`. Events that arrived together come in one list. If a node's stream
 * ends, breaks or sends no more data, continues from the last token at another node, without gaps or duplicates. Ends
 * and closes the connection when `caller.signal` is aborted. Throws `GrapevineError` if no stream can be opened for
 * `requestTimeoutMs`, or if a node rejects the request itself.
 */
export async function* followEvents<Event extends { readonly token: string }>(
  calls: ClusterCalls,
  caller: Caller & { readonly signal: AbortSignal },
  format: EventFormat<Event>,
  from: string,
): AsyncGenerator<readonly Event[], void, undefined> {
  const { signal } = caller;
  try {
    let since = from;
    // Only the first stream prefers the node that accepts the publishes. Later streams do not, because that node may be
    // the reason why the first stream ended.
    let affinity: string | undefined = publishAffinity;
    while (!signal.aborted) {
      const { path } = encodeRequest('stream', { since, ...format.streamQuery });
      const body = await openSomewhere(calls, caller, path, signal, affinity);
      affinity = undefined;
      const before = since;
      for await (const events of eventsIn(calls, body, format)) {
        since = events.at(-1)?.token ?? since;
        yield events;
      }
      // Prevents a tight loop if a node ends every stream immediately.
      if (since === before) await pause(reconnects.firstMs, signal, calls.clock);
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
}

/**
 * Opens a stream at any node. Retries all nodes, with increasing pauses, until one succeeds or `requestTimeoutMs` is
 * over. That time begins with the first failure, because a node that hangs can use up the whole timeout. The stream
 * breaks when the members report that another node gets new messages, and the stream's node does not.
 */
export async function openSomewhere(
  calls: ClusterCalls,
  caller: Caller,
  path: string,
  signal: AbortSignal,
  affinity?: string,
): Promise<Readable> {
  const { nodes, clock, random } = calls;
  const tried = new Set<string>();
  let deadline: number | undefined;
  for (let round = 0; ;) {
    await nodes.ready();
    try {
      const node = nodes.choose(tried, { operation: streams, affinity });
      if (node === undefined) throw new NodeFailure('refused', 'there are no further nodes');
      tried.add(node.url);
      const body = await calls.open(caller, node, path, signal);
      if (!body.destroyed) node.movableStreams.add(body);
      return body.once('close', () => node.movableStreams.delete(body));
    } catch (error) {
      if (!(error instanceof NodeFailure || error instanceof GrapevineError)) throw error;
      deadline ??= clock.monotonicMs() + calls.requestTimeoutMs;
      const pauseMs = nodes.hasOthers(tried) ? 0 : jitteredBackoffMs(reconnects, round++, random);
      if (!mayRetryElsewhere(error, true) || clock.monotonicMs() + pauseMs > deadline) {
        throw error instanceof GrapevineError ? error : failureAsError(error, true, 'any node of the cluster');
      }
      if (pauseMs === 0) continue;
      tried.clear();
      await pause(pauseMs, signal, clock);
    }
  }
}

/**
 * Returns the events of one connection. Ends if the connection breaks or an event is invalid, so that the caller opens
 * the next connection.
 */
export async function* eventsIn<Event>(
  calls: ClusterCalls,
  body: Readable,
  { event: name, decode, onExpired }: EventFormat<Event>,
): AsyncGenerator<readonly Event[], void> {
  try {
    for await (const batch of eventBatches(body)) {
      const expired = batch.find(({ event }) => event === expiredEvent);
      if (expired !== undefined) onExpired?.(tokenSchema.parse(JSON.parse(expired.data)));
      yield batch
        .filter(({ event }) => event === name)
        .map(({ id, data }) => decode(tokenSchema.parse(id), JSON.parse(data)));
    }
  } catch (error) {
    const isInvalid = error instanceof RangeError || error instanceof SyntaxError || error instanceof ZodError;
    if (isInvalid) calls.logInvalidEvent(error);
  } finally {
    body.destroy();
  }
}
