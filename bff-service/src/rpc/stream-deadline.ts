import { Code, ConnectError } from '@connectrpc/connect';

/**
 * Returns the responses of a stream, and throws `DEADLINE_EXCEEDED` as soon as the client's timeout has passed. The
 * library only aborts `signal` then: a method that ends because of it would report success, and one that waits for the
 * next request would stay open.
 */
export async function* untilDeadline<Item>(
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
