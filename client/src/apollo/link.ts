/** `grapevine/apollo`: subscriptions without gaps or repeats for Apollo Client and urql. */
import { parse } from 'graphql';
import type { Grapevine } from '../connect.ts';
import { LibraryTransport } from './library-transport.ts';
import type { Forward, Observer, Operation, SocketClient, Variables } from './link-types.ts';
import { Operations } from './operations.ts';
import { withDefaults } from './position-fields.ts';
import { SocketTransport } from './socket-transport.ts';

/** The class `Observable` that Apollo Client exports. */
type ObservableClass = new (subscribe: (observer: Observer) => () => void) => unknown;

/** What `new ApolloLink` takes. */
type RequestHandler = <Request extends Operation, Results>(
  operation: Request,
  forward: (operation: Request) => Results,
) => Results;

/** What `subscriptionExchange` of urql takes as `forwardSubscription`. */
type UrqlForwarder = (request: { readonly query?: string | undefined; readonly variables?: Variables | undefined }) => {
  subscribe(observer: Omit<Observer, 'next'> & { next(result: object): void }): { unsubscribe(): void };
};

/**
 * Returns the request handler for the last `ApolloLink` of a client. It sends all operations through `grapevine`, with
 * its token, connections and retries. When the client's token gets other permissions, the queries are read again.
 *
 * `messageAdded` and `messageErased` start at their `since`, or else where the cached list of the same topic ends, or
 * else at the present. They continue after their last event whenever the connection was lost or silent. A list that is
 * far behind is fetched again. If the link cannot find an event of a `subscribeToMore` in the cache, it refetches that
 * query too. Subscriptions report only errors that a retry cannot solve.
 *
 * @example
 * const link = new ApolloLink(apolloHandler(grapevine, Observable));
 */
export function apolloHandler(grapevine: Grapevine, Observable: ObservableClass): RequestHandler {
  const transport = new LibraryTransport(grapevine);
  const operations = new Operations(transport);
  grapevine.watchToken(() => void transport.withoutDeadline(() => operations.readAgain(transport.closing)));
  return <Results>(operation: Operation) =>
    new Observable((observer) => operations.run(operation, transport.forward, observer)) as Results;
}

/**
 * Sends the operations of urql through `grapevine`, and resumes subscriptions as `apolloHandler` does.
 *
 * @example
 * const exchange = subscriptionExchange({ forwardSubscription: urqlForwarder(grapevine), enableAllOperations: true });
 */
export function urqlForwarder(grapevine: Grapevine): UrqlForwarder {
  const transport = new LibraryTransport(grapevine);
  const operations = new Operations(transport);
  return ({ query = '', variables = {}, ...others }) => {
    const operation = { ...others, ...withDefaults({ query: parse(query), variables }) };
    return { subscribe: (observer) => ({ unsubscribe: operations.run(operation, transport.forward, observer) }) };
  };
}

/**
 * Like `apolloHandler`, for a link that goes before your own HTTP link. It sends subscriptions by `socket`, a client of
 * graphql-ws, and forwards other operations. It cannot see your token, so call `resetStore` or `clearStore` when the
 * user or the permissions change. The link then reconnects.
 *
 * @example
 * const socket = createClient({ url: 'wss://grapevine.example.org/graphql', connectionParams, retryAttempts: 0 });
 * const link = ApolloLink.from([new ApolloLink(resumeSubscriptions(socket, Observable)), httpLink]);
 */
export function resumeSubscriptions(socket: SocketClient, Observable: ObservableClass): RequestHandler {
  const operations = new Operations(new SocketTransport(socket));
  // The link forwards only copies of `operation`, and Apollo's results are observables.
  return <Results>(operation: Operation, forward: unknown) =>
    new Observable((observer) => operations.run(operation, forward as Forward, observer)) as Results;
}
