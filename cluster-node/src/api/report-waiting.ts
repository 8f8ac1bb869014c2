import type { ServerResponse } from 'node:http';
import type { Clock, Timer } from '@grapevine/shared/ports/clock.ts';
import type { ClusterNode } from '../node/cluster-node.ts';

/** Milliseconds after which an open request is treated as waiting. Nearly all requests have ended by then. */
const waitingAfterMs = 100;

/**
 * Sends `102 Processing` once a request only waits: for replicas, a consistency token or the archive. A BFF limits how
 * many requests a node works on at once. After this response, the request no longer counts towards that limit, and the
 * BFF sends the next request.
 *
 * With `writer`, the request keeps counting until that node has flushed the earlier writes. So the disk sets the pace
 * of an import. Dispose of the result when the wait has ended.
 */
export function reportWaiting(
  response: ServerResponse,
  clock: Clock,
  writer?: Pick<ClusterNode, 'watchWrites'>,
): Disposable {
  let areWritesFlushed: (() => boolean) | undefined;
  const check = (): void => {
    // HTTP/1.0 has no interim responses.
    if (response.headersSent || response.req.httpVersion === '1.0') return;
    areWritesFlushed ??= writer?.watchWrites();
    if (areWritesFlushed?.() === false) timer = clock.setTimer(check, waitingAfterMs).unref();
    else response.writeProcessing();
  };
  let timer: Timer = clock.setTimer(check, waitingAfterMs).unref();
  return { [Symbol.dispose]: () => timer.close() };
}
