import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { challenge } from '../../identify/challenge.ts';
import type { EdgeRequest, EdgeResponse } from '../../request/request-context.ts';
import type { UpstreamResponse } from '../engines/upstream-response.ts';
import type { Forwarding } from './forwarder.ts';

/**
 * Time for a response that is on its way, in milliseconds. The jobs in a lost one would wait until their leases end.
 */
const graceMs = 1_000;

/**
 * Returns the upstream's response to a long poll. Like a stream, the poll ends early if its credential becomes invalid
 * or the gateway stops.
 */
export async function awaitLongPoll(
  { context, headers }: EdgeRequest,
  response: EdgeResponse,
  { exchange, response: pending }: Forwarding,
): Promise<UpstreamResponse> {
  const ended = Promise.withResolvers<never>();
  let grace: NodeJS.Timeout | undefined;
  let isWaiting = true;
  const end = (refusal: GrapevineError | undefined): void => {
    if (refusal !== undefined) context.setResponseHeader('www-authenticate', challenge(headers));
    const message = 'The gateway ended this long poll. Repeat it.';
    ended.reject(refusal ?? new GrapevineError('UNAVAILABLE', message, { retryAfterSeconds: 1 }));
    exchange.cancel();
  };
  context.beginStream((refusal) => {
    if (context.isStopping) response.shouldKeepAlive = false;
    if (isWaiting) grace ??= setTimeout(end, graceMs, refusal);
  });
  try {
    return await Promise.race([ended.promise, pending]);
  } finally {
    isWaiting = false;
    clearTimeout(grace);
  }
}
