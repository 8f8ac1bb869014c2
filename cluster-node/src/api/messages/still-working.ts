import type { ServerResponse } from 'node:http';
import type { Clock } from '@grapevine/shared/ports/clock.ts';

/** Minimum time between two interim responses, in milliseconds. Most requests end before the first interim response. */
const everyMs = 1_000;

/**
 * Returns a function to call while a request makes progress. It sends `102 Processing`, at which a BFF starts its
 * timeout again. Otherwise the BFF would give up on a node that is receiving a large object from a slow archive, or
 * erasing thousands of versions.
 */
export function stillWorking(response: ServerResponse, clock: Clock): () => void {
  let lastMs = clock.monotonicMs();
  return () => {
    // HTTP/1.0 has no interim responses.
    if (clock.monotonicMs() - lastMs < everyMs || response.headersSent || response.req.httpVersion === '1.0') return;
    lastMs = clock.monotonicMs();
    response.writeProcessing();
  };
}
