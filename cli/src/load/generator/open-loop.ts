import { setTimeout as delay } from 'node:timers/promises';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { Pool } from 'undici';
import { type Exchange, type Generator, responseTimeoutMs } from './exchange.ts';
import { poolOptions, send } from './send.ts';

/** Connections shared by all requests: as many as a busy gateway gets from its own load balancer. */
const connections = 256;
/** Maximum number of pending requests. Additional requests are not sent, and fail with `NOT_SENT`. */
const maxPending = 10_000;
/** Interval between checks for due requests, in milliseconds: the shortest that Node's timers support. */
const tickMs = 1;

export interface OpenLoopOptions {
  readonly url: string;
  /** Requests per second. */
  readonly rate: number;
  readonly seconds: number;
  readonly random: Random;
  /** How long to wait for the last responses after everything is sent, in milliseconds. */
  readonly drainMs?: number;
  /**
   * Called with the delay between the due time of a request and its sending, in milliseconds: shows whether the
   * generator keeps up.
   */
  readonly onLateness: (ms: number) => void;
}

/**
 * Sends requests at times that are drawn in advance (a Poisson process), however slow the responses are, like many
 * independent people. A latency counts from the moment at which the request was due. So waiting is not hidden when the
 * cluster or this program stalls ("coordinated omission", Gil Tene).
 */
export function openLoop({
  url,
  rate,
  seconds,
  random,
  drainMs = responseTimeoutMs,
  onLateness,
}: OpenLoopOptions): Generator {
  return async (next, onOutcome, signal) => {
    const pool = new Pool(url, poolOptions(connections));
    const pending = new Set<Promise<void>>();
    const measure = async (exchange: Exchange, dueMs: number): Promise<void> => {
      const result = await send(pool, exchange);
      const endedMs = performance.now();
      onOutcome({ name: exchange.name, latencyMs: endedMs - dueMs, endedMs, ...result });
    };
    const startedMs = performance.now();
    const endMs = startedMs + seconds * 1_000;
    let dueMs = startedMs;
    while (!signal.aborted && dueMs < endMs) {
      const nowMs = performance.now();
      for (; dueMs <= nowMs && dueMs < endMs; dueMs += gapMs(rate, random)) {
        onLateness(nowMs - dueMs);
        const exchange = next();
        if (pending.size === maxPending) {
          onOutcome({ name: exchange.name, latencyMs: 0, endedMs: nowMs, failure: 'NOT_SENT' });
          continue;
        }
        const sent = measure(exchange, dueMs).finally(() => pending.delete(sent));
        pending.add(sent);
      }
      await delay(tickMs);
    }
    // The timeout of a request starts only when it gets a connection. Behind a hanging target, waiting requests would
    // therefore time out one after another, and take many times as long as one timeout.
    const drained = new AbortController();
    await Promise.race([Promise.all(pending), delay(drainMs, undefined, { signal: drained.signal })]);
    drained.abort();
    await pool.destroy(new Error('Timed out waiting for the last responses.'));
    await Promise.all(pending);
  };
}

/** The time between two arrivals: exponentially distributed, with the mean of the given rate. */
function gapMs(rate: number, random: Random): number {
  return (-Math.log(1 - random.float()) * 1_000) / rate;
}
