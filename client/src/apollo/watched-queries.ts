/** What the link needs of the queries that components show. Apollo has no public way from a link to them. */
import { keepTrying } from '../reading/keep-trying.ts';
import { Failure } from './failure.ts';
import type { Operation } from './link-types.ts';
import { type Request, withEventTokens } from './position-fields.ts';

export interface QueryManager {
  startGraphQLSubscription?(options: Operation & { readonly context?: object }): {
    subscribe(...observers: unknown[]): object;
  };
}

export interface ObservableQuery {
  readonly queryManager?: QueryManager;
  /** The running calls of `subscribeToMore`. */
  readonly subscriptions?: ReadonlySet<object>;
  refetch(): Promise<unknown>;
}

/** An entry of the cache's `watches`. Its watcher is the query in version 4, and has the query in version 3. */
export interface Watch extends Request {
  readonly watcher?: ObservableQuery & { readonly observableQuery?: ObservableQuery };
}

const tracedManagers = new WeakSet<object>();
/** The mark of each of Apollo's subscriptions. The context of its operation has the same one. */
const marks = new WeakMap<object, symbol>();

export function queryOf({ watcher }: Watch): ObservableQuery | undefined {
  return watcher?.queryManager ? watcher : watcher?.observableQuery;
}

/** Marks all further subscriptions for `isOwner`, and keeps Apollo from sharing those of `subscribeToMore`. */
export function traceSubscriptions(manager: QueryManager | undefined): void {
  if (manager?.startGraphQLSubscription === undefined || tracedManagers.has(manager)) return;
  tracedManagers.add(manager);
  const start = manager.startGraphQLSubscription.bind(manager);
  manager.startGraphQLSubscription = (options) => {
    // `subscribeToMore` always passes a context, and unlike `useSubscription`, never a fetch policy.
    const isForList = 'context' in options && !('fetchPolicy' in options) && withEventTokens(options) !== undefined;
    const grapevineMark = Symbol();
    const context = { ...options.context, grapevineMark, ...(isForList && { queryDeduplication: false }) };
    const results = start({ ...options, context });
    const subscribe = results.subscribe.bind(results);
    results.subscribe = (...observers) => {
      const subscription = subscribe(...observers);
      marks.set(subscription, grapevineMark);
      return subscription;
    };
    return results;
  };
}

/**
 * Whether `operation` comes from a `subscribeToMore` of `query`. The link's first operation starts before it can be
 * marked, so it matches the subscription that has no mark either.
 */
export function isOwner(query: ObservableQuery | undefined, operation: Operation): boolean {
  const { grapevineMark } = Object(operation.getContext?.());
  return [...(query?.subscriptions ?? [])].some((subscription) => marks.get(subscription) === grapevineMark);
}

/** Returns the name of a private member that the link needs, and that the watcher lacks. */
export function missingInternal(watch: Watch): string | undefined {
  const query = watch.watcher?.observableQuery ?? watch.watcher;
  if (query?.refetch === undefined) return undefined;
  if (query.queryManager?.startGraphQLSubscription === undefined) return 'queryManager.startGraphQLSubscription';
  return query.subscriptions === undefined ? 'ObservableQuery.subscriptions' : undefined;
}

/** Reads lists again, and waits for the end of an outage. It throws nothing, because a query shows its own errors. */
export async function refetch(
  lists: readonly { readonly query: ObservableQuery | undefined }[],
  signal: AbortSignal,
): Promise<void> {
  const queries = new Set(lists.flatMap(({ query }) => query ?? []));
  const attempt = (query: ObservableQuery) => query.refetch().catch((error) => Promise.reject(new Failure(error)));
  await Promise.allSettled([...queries].map((query) => keepTrying(() => attempt(query), signal)));
}
