import { type SyncResponse, stateWaitMs } from '@grapevine/shared/contracts/node-api.ts';
import type { RequestOf } from '@grapevine/shared/contracts/operations.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { jitteredBackoffMs } from '@grapevine/shared/resilience/backoff.ts';
import { pause } from '@grapevine/shared/resilience/pause.ts';
import type { ClusterCalls } from '../nodes/cluster-calls.ts';
import { foundIn, mayRetryElsewhere } from '../nodes/responses.ts';
import { type EventFormat, followEvents, reconnects } from '../streams/message-stream.ts';
import type { FeedEvent } from './subscription.ts';

/** What feeds need from the cluster. All methods throw `GrapevineError`. */
export interface FeedSource {
  /** Returns a token that covers everything that a live node has at some moment after the call. */
  currentToken(): Promise<string>;
  /** Returns the events of all topics after `since` until `signal` is aborted, from one node after another. */
  follow<Event extends FeedEvent>(
    format: EventFormat<Event>,
    since: string,
    signal: AbortSignal,
  ): AsyncIterable<readonly Event[]>;
  sync(identity: Identity, request: RequestOf<'sync'>, signal: AbortSignal): Promise<SyncResponse>;
}

/**
 * Returns the source that reads from the cluster's nodes. Its streams and reads survive an outage of all nodes for up
 * to `requestTimeoutMs`.
 */
export function clusterSource(calls: ClusterCalls): FeedSource {
  const identity: Identity = { subject: calls.self.identity.subject, scopes: ['messages:read'] };
  return {
    currentToken: sharedByCallers(async () => foundIn((await calls.call(calls.self, 'root', {})).body).token),
    follow: (format, since, signal) => followEvents(calls, { identity, signal }, format, since),
    async sync(reader, request, signal) {
      const deadline = calls.clock.monotonicMs() + calls.requestTimeoutMs;
      const options = {
        // A node waits for missing entries that the token covers. If the entries are lost, that wait must not end in a
        // timeout.
        waitsMs: stateWaitMs,
        // Consecutive pages share segments. At the same node, each segment is decoded only once.
        affinity: `${reader.subject} ${request.topics}`,
      };
      for (let round = 0; ; round++) {
        try {
          return foundIn((await calls.call({ identity: reader }, 'sync', request, options)).body);
        } catch (error) {
          const pauseMs = jitteredBackoffMs(reconnects, round, calls.random);
          if (!isTemporary(error) || signal.aborted || calls.clock.monotonicMs() + pauseMs > deadline) throw error;
          await pause(pauseMs, signal, calls.clock);
        }
      }
    },
  };
}

/**
 * Whether a failed read is worth a retry. `NOT_YET` is not, because nodes have already waited before they respond with
 * it.
 */
function isTemporary(error: unknown): boolean {
  if (!(error instanceof GrapevineError) || error.code === 'NOT_YET') return false;
  return error.code === 'UPSTREAM_FAILED' || error.code === 'UPSTREAM_TIMEOUT' || mayRetryElsewhere(error, true);
}

/**
 * Runs one request at a time. Callers that arrive during a request share the next request, because the result of the
 * running request could be older than their call.
 */
function sharedByCallers<Result>(request: () => Promise<Result>): () => Promise<Result> {
  let last: Promise<unknown> = Promise.resolve();
  let next: Promise<Result> | undefined;
  const start = (): Promise<Result> => {
    next = undefined;
    return request();
  };
  return () => {
    next ??= last.then(start, start);
    last = next;
    return next;
  };
}
