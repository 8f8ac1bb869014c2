import type { OwnReads } from '../reading/own-reads.ts';
import type { Api } from './api.ts';
import { isRetryable, pauseMs, retryForMs } from './retry.ts';
import type { Streams } from './streams.ts';

export interface Transports {
  readonly api: Api;
  readonly streams: Streams;
}

export interface ClientTransports extends Transports {
  /** Is aborted when the client's subscriptions have to end. */
  readonly closing: AbortSignal;
  readonly reads: OwnReads;
}

export interface Received<Event> {
  readonly event: Event;
  /** Whether it is the first result since the subscription was begun, or begun again. */
  readonly isFirst: boolean;
}

/**
 * Yields the results of a subscription whose first result comes at once, and whose only field has the alias `event`.
 * Subscribes again when its stream has ended. Ends when `signal` is aborted. Throws errors that a retry cannot solve,
 * and retryable server errors that persist for `retryForMs` before the first result.
 */
export async function* resubscribe<Event>(
  { api, streams }: Transports,
  query: string,
  variables: object,
  signal: AbortSignal,
): AsyncGenerator<Received<Event>, void> {
  // Counted from the server's first error, because a busy server can take long to get to a subscription.
  let lastRetryMs: number | undefined;
  try {
    for (let attempt = 0; ;) {
      try {
        let isFirst = true;
        for await (const results of streams.read<{ event: Event }>(query, variables, signal)) {
          attempt = 0;
          lastRetryMs = Number.POSITIVE_INFINITY;
          api.connection.works(signal);
          for (const { event } of results) {
            yield { event, isFirst };
            isFirst = false;
          }
        }
      } catch (error) {
        if (signal.aborted || !isRetryable(error)) throw error;
        // Two errors are not reported as an outage here. `streams` itself reports `CONNECTION_FAILED`, and
        // `RATE_LIMITED` does not mean that the client is offline: it may just change its presence too often.
        if (!['CONNECTION_FAILED', 'RATE_LIMITED'].includes(error.code)) api.connection.fails(signal, error);
        if (error.code === 'CONNECTION_FAILED') await streams.reconnected(signal);
        else {
          lastRetryMs ??= Date.now() + retryForMs;
          if (Date.now() > lastRetryMs) throw error;
          await api.pause(pauseMs(attempt++, error), signal);
        }
      }
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  } finally {
    api.connection.remove(signal);
  }
}
