import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Logger } from 'pino';

/** Time between two warnings about one limit. A client can open connections faster than a log should grow. */
const pauseMs = 10_000;

/**
 * Logs that a connection from `address` was closed because of `limit`, which must not contain text that the client has
 * sent.
 */
export type WarnClosed = (limit: string, address: string | undefined) => void;

/** A closed connection has no request, so without these warnings nothing in the log would explain it. */
export function closedConnectionWarnings(logger: Logger, clock: Clock): WarnClosed {
  const quietUntilMs = new Map<string, number>();
  return (limit, address) => {
    const nowMs = clock.monotonicMs();
    if (nowMs < (quietUntilMs.get(limit) ?? 0)) return;
    quietUntilMs.set(limit, nowMs + pauseMs);
    logger.warn({ limit, address }, 'closed a connection that exceeded a limit');
  };
}
