import type { IncomingMessage } from 'node:http';
import { timeLeftHeader } from '@grapevine/shared/contracts/headers.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Longest accepted time; longer values are reduced to this time. No caller waits longer than an hour. */
const longestMs = 3_600_000;

/** Returns the monotonic time at which the caller stops waiting; undefined if the header is missing or invalid. */
export function deadlineOf({ headers }: Pick<IncomingMessage, 'headers'>, clock: Clock): number | undefined {
  const value = headers[timeLeftHeader];
  if (typeof value !== 'string' || !/^\d{1,7}$/.test(value)) return undefined;
  return clock.monotonicMs() + Math.min(longestMs, Number(value));
}
