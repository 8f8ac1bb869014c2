import { Code, ConnectError, type Interceptor } from '@connectrpc/connect';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { callKey, type RpcCall } from './rpc-call.ts';
import { connectErrorOf } from './rpc-errors.ts';

/** What the cluster reports when the time for a call is over. */
const timeouts: ReadonlySet<ErrorCode> = new Set(['UNAVAILABLE', 'UPSTREAM_TIMEOUT']);

/** Converts errors of all methods into errors of the RPC protocols. */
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

/**
 * Returns the responses of a stream, and throws `DEADLINE_EXCEEDED` as soon as the client's timeout has passed. The
 * library only aborts `signal` then: a method that ends because of the signal would report success, and a method that
 * waits for the next request would stay open.
 */
async function* untilDeadline<Item>(
  responses: AsyncIterable<Item>,
  signal: AbortSignal,
): AsyncGenerator<Item, void, undefined> {
  const iterator = responses[Symbol.asyncIterator]();
  const isLate = (): boolean => signal.reason instanceof ConnectError && signal.reason.code === Code.DeadlineExceeded;
  let interrupt: (reason: unknown) => void = () => {};
  signal.addEventListener('abort', () => isLate() && interrupt(signal.reason), { once: true });
  try {
    while (!isLate()) {
      const step = await new Promise<IteratorResult<Item>>((resolve, reject) => {
        interrupt = reject;
        iterator.next().then(resolve, reject);
      });
      if (step.done === true) return;
      yield step.value;
    }
    throw signal.reason;
  } finally {
    // Not awaited: a method that waits for a request returns only after the call has ended.
    iterator.return?.().catch(() => undefined);
  }
}
