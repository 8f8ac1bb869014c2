import { setTimeout as wait } from 'node:timers/promises';
import { type FreezeWatch, readCloses } from '@grapevine/shared/http/freeze-watch.ts';
import type { EdgeRequest, EdgeResponse, Step } from '../../request/request-context.ts';

/**
 * The time in which the host of a disconnected client resets the connection after it is sent data, in milliseconds: a
 * long round trip.
 */
const resetMs = 500;

/**
 * Drops the writes whose callers have gone while the gateway was frozen. These callers may have succeeded at another
 * gateway, and written newer values since.
 */
export function dropAbandonedWrites(freezes: FreezeWatch): Step {
  return (request, response, next) => {
    if (!freezes.mayBeAbandoned(request)) return next();
    return isStillThere(request, response).then((isThere) => (isThere ? next() : undefined));
  };
}

async function isStillThere({ context, socket, httpVersion }: EdgeRequest, response: EdgeResponse): Promise<boolean> {
  const isOpen = (): boolean => !context.finished && !response.closed && !socket.destroyed;
  await readCloses();
  // HTTP/2 has no half-close, and HTTP/1.0 has no interim responses (RFC 9110 section 15.2).
  if (httpVersion !== '1.1' || !socket.readableEnded) return isOpen();
  // A client that has closed only its side looks the same as a client that has gone. To tell them apart, send two
  // interim responses: if the client has gone, its host resets the connection at the first response, and writing the
  // second response fails.
  for (const pause of [() => wait(resetMs), readCloses]) {
    if (!isOpen()) return false;
    response.writeInformation(100, []);
    await pause();
  }
  return isOpen();
}
