import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import { challenge } from '../../identify/challenge.ts';
import type { EdgeRequest, EdgeResponse } from '../../request/request-context.ts';

/**
 * Time for a response that is on its way, in milliseconds. The jobs in a lost response would wait until their leases
 * end.
 */
const graceMs = 1_000;

/**
 * Returns the `pending` response to a long poll. Like a stream, the poll ends early if its credential becomes invalid
 * or the gateway stops. The caller must cancel its request to the upstream when the client's request has finished.
 */
export async function awaitLongPoll<Result>(
  { context }: EdgeRequest,
  response: EdgeResponse,
  pending: Promise<Result>,
): Promise<Result> {
  const ended = Promise.withResolvers<never>();
  let grace: NodeJS.Timeout | undefined;
  let isWaiting = true;
  const end = (refusal: GrapevineError | undefined): void => {
    if (refusal !== undefined) context.setResponseHeader('www-authenticate', challenge(context.credential));
    const message = 'The gateway ended this long poll. Repeat it.';
    ended.reject(refusal ?? new GrapevineError('UNAVAILABLE', message, { retryAfterSeconds: 1 }));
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
