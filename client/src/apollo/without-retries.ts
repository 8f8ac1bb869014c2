import type { SocketClient } from './link-types.ts';

const normalClosure = 1000;
/** graphql-ws never retries after this close code, which stands for an error in the client. */
const fatalCode = 4005;

/**
 * Returns a `subscribe` that reports each lost connection instead of retrying.
 *
 * Once graphql-ws has retried, it doubles its wait before every connection until one succeeds, without a limit. Its
 * options cannot be changed afterwards, so this gives each loss a code that graphql-ws takes as fatal. If the
 * application also subscribes on the socket itself, it relies on those retries, and they stay.
 */
export function withoutRetries(socket: SocketClient): SocketClient['subscribe'] {
  const subscribe = socket.subscribe.bind(socket);
  const called = noteCalls(socket, ['subscribe', 'iterate', 'dispose']);
  const originals = new WeakMap<object, object>();
  const makeFatal = (loss: { readonly code?: unknown; readonly reason?: unknown }): void => {
    const { code, reason } = loss;
    if (called.size > 0 || code === normalClosure) return;
    originals.set(loss, { code, reason });
    Reflect.defineProperty(loss, 'code', { value: fatalCode });
    Reflect.defineProperty(loss, 'reason', { value: reason });
  };
  // The microtask runs after the application's listeners have seen the real code, and before graphql-ws decides.
  const onLoss = (loss: unknown): void => void Promise.resolve(Object(loss)).then(makeFatal);
  socket.on?.('closed', onLoss);
  socket.on?.('error', onLoss);
  return (payload, sink) => {
    if (called.has('dispose')) {
      sink.complete();
      return () => undefined;
    }
    return subscribe(payload, { ...sink, error: (loss) => sink.error(originals.get(Object(loss)) ?? loss) });
  };
}

/** Returns a set that gets the name of each of these methods when it is called. */
function noteCalls(object: object, names: readonly string[]): ReadonlySet<string> {
  const called = new Set<string>();
  for (const name of names.filter((one) => one in object)) {
    const method = Reflect.get(object, name);
    Reflect.set(object, name, (...values: unknown[]) => {
      called.add(name);
      return method.apply(object, values);
    });
  }
  return called;
}
