import type { ConnectError, Interceptor } from '@connectrpc/connect';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { callKey, type RpcCall } from './rpc-call.ts';
import { connectErrorOf } from './rpc-errors.ts';
import { untilDeadline } from './stream-deadline.ts';

/** What the cluster reports when the time for a call is over. */
const timeouts: ReadonlySet<ErrorCode> = new Set(['UNAVAILABLE', 'UPSTREAM_TIMEOUT']);

/** Converts errors of all methods into those of the protocols. */
export function presentErrors(clock: Clock): Interceptor {
  const present = (error: unknown, { requestId, clientDeadlineMs }: RpcCall): ConnectError => {
    const isLate = clientDeadlineMs !== undefined && Math.ceil(clock.monotonicMs()) >= Math.floor(clientDeadlineMs);
    if (!isLate || !(error instanceof GrapevineError && timeouts.has(error.code))) {
      return connectErrorOf(error, requestId);
    }
    const reason = 'The cluster did not respond within the timeout that the client has set.';
    return connectErrorOf(new GrapevineError('DEADLINE_EXCEEDED', reason, { cause: error }), requestId);
  };
  return (next) => async (request) => {
    const call = request.contextValues.get(callKey);
    try {
      const response = await next(request);
      if (!response.stream) return response;
      const messages = untilDeadline(response.message, request.signal);
      return { ...response, message: withErrors(messages, (error) => present(error, call)) };
    } catch (error) {
      throw present(error, call);
    }
  };
}

async function* withErrors<Item>(
  items: AsyncIterable<Item>,
  present: (error: unknown) => ConnectError,
): AsyncGenerator<Item, void, undefined> {
  try {
    yield* items;
  } catch (error) {
    throw present(error);
  }
}
