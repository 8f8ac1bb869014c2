/** `grapevine/apollo`: subscriptions without gaps or repeats for Apollo Client 3 and 4. */
import { getOperationAST } from 'graphql';
import { RecentIds } from '../reading/recent-ids.ts';
import { CachedLists } from './cached-lists.ts';
import { closeWhenSilent } from './close-when-silent.ts';
import type { Forward, Observer, Operation, SocketClient } from './link-types.ts';
import { ReadPages } from './read-pages.ts';
import { ResumedSubscription } from './resumed-subscription.ts';

/**
 * Returns the request handler for an `ApolloLink` that goes before the HTTP link. It sends subscriptions by `socket`, a
 * client of graphql-ws, and forwards other operations. `Observable` is the class that Apollo Client exports.
 *
 * `messageAdded` and `messageErased` start at their `since`, or else where the cached lists of the same topic end, or
 * else at the present. They continue after their last event whenever the connection was lost or silent. Only errors
 * that a retry cannot solve reach the application.
 *
 * @example
 * const socket = createClient({ url: 'wss://grapevine.example.org/graphql', connectionParams });
 * const link = ApolloLink.from([new ApolloLink(resumeSubscriptions(socket, Observable)), httpLink]);
 */
export function resumeSubscriptions(
  socket: SocketClient,
  Observable: new (subscribe: (observer: Observer) => () => void) => unknown,
): <Request extends Operation, Results>(operation: Request, forward: (operation: Request) => Results) => Results {
  const pages = new ReadPages();
  const erased = new RecentIds();
  closeWhenSilent(socket);
  return <Request extends Operation, Results>(operation: Request, next: (operation: Request) => Results) => {
    const kind = getOperationAST(operation.query)?.operation;
    if (kind !== 'query' && kind !== 'subscription') return next(operation);
    // The link forwards only copies of `operation`, and Apollo's results are observables.
    const forward = next as unknown as Forward;
    const lists = CachedLists.of(operation);
    return new Observable((observer) => {
      if (kind === 'query') return pages.read(operation, forward, observer);
      const subscription = new ResumedSubscription({ operation, forward, observer, socket, pages, lists, erased });
      subscription.start();
      return () => subscription.stop();
    }) as Results;
  };
}
