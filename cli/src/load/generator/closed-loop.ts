import { setTimeout as delay } from 'node:timers/promises';
import { Pool } from 'undici';
import type { Generator } from './exchange.ts';
import { poolOptions, send } from './send.ts';

/** Pause of a client that got no response, in milliseconds. Refused connections would otherwise use all CPU time. */
const reconnectMs = 10;
const lostCodes: ReadonlySet<string | undefined> = new Set(['UND_ERR_SOCKET', 'ECONNRESET', 'EPIPE']);

export interface ClosedLoopOptions {
  readonly url: string;
  readonly connections: number;
  readonly seconds: number;
}

/**
 * Simulates one client per connection. Each sends its next request as soon as it has a response, which measures the
 * cluster's maximum throughput. A waiting client sends no requests, so these latencies say little about what
 * people at a given rate would see.
 */
export function closedLoop({ url, connections, seconds }: ClosedLoopOptions): Generator {
  return async (next, onOutcome, signal) => {
    const pool = new Pool(url, poolOptions(connections));
    const endMs = performance.now() + seconds * 1_000;
    const client = async (): Promise<void> => {
      while (!signal.aborted && performance.now() < endMs) {
        const exchange = next();
        const sentMs = performance.now();
        const result = await send(pool, exchange);
        const endedMs = performance.now();
        const failure = lostCodes.has(result.failure) ? 'CONNECTION_LOST' : result.failure;
        onOutcome({ ...result, failure, name: exchange.name, latencyMs: endedMs - sentMs, endedMs });
        if (failure !== undefined && result.detail === undefined) await delay(reconnectMs);
      }
    };
    try {
      await Promise.all(Array.from({ length: connections }, client));
    } finally {
      await pool.destroy();
    }
  };
}
