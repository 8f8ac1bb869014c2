/** What the link needs of the queries that components show. Apollo has no public way from a link to them. */
import type { Operation } from './link-types.ts';
import { type Request, withEventTokens } from './position-fields.ts';

export interface ObservableQuery {
  readonly queryManager?: { startGraphQLSubscription?(options: Operation & { readonly context?: object }): unknown };
  refetch(): Promise<unknown>;
}

/** An entry of the cache's `watches`. Its watcher is the query in version 4, and has the query in version 3. */
export interface Watch extends Request {
  readonly watcher?: ObservableQuery & { readonly observableQuery?: ObservableQuery };
}

const wrapped = new WeakSet<object>();

export function queryOf({ watcher }: Watch): ObservableQuery | undefined {
  return watcher?.queryManager ? watcher : watcher?.observableQuery;
}

/** Apollo shares equal subscriptions without telling the link, but each `subscribeToMore` must start at its list. */
export function stopSharing(watch: Watch): void {
  const manager = queryOf(watch)?.queryManager;
  if (manager?.startGraphQLSubscription === undefined || wrapped.has(manager)) return;
  wrapped.add(manager);
  const start = manager.startGraphQLSubscription.bind(manager);
  manager.startGraphQLSubscription = (options) => {
    // `subscribeToMore` always passes a context, and unlike `useSubscription`, never a fetch policy.
    const isForList = 'context' in options && !('fetchPolicy' in options) && withEventTokens(options) !== undefined;
    return start(isForList ? { ...options, context: { ...options.context, queryDeduplication: false } } : options);
  };
}
