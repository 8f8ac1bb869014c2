/** What the link needs of the queries that components show. Apollo has no public way from a link to all of them. */
import type { Operation } from './link-types.ts';
import { type Request, withEventTokens } from './position-fields.ts';

export interface QueryManager {
  /** Returns a map in version 3, and a set in version 4. */
  getObservableQueries?(): { values(): Iterable<ObservableQuery> };
  startGraphQLSubscription?(options: Operation & { readonly context?: object }): {
    subscribe(...observers: unknown[]): object;
  };
}

export interface ObservableQuery extends Request {
  readonly options: { readonly fetchPolicy?: string };
  readonly queryManager?: QueryManager;
  /** The running calls of `subscribeToMore`. */
  readonly subscriptions?: ReadonlySet<object>;
  /** With an `errorPolicy`, a failure is part of the result. */
  refetch(): Promise<{ readonly error?: unknown; readonly errors?: unknown } | undefined>;
}

/**
 * An entry of the cache's `watches`. In version 4, `watcher` is the query; in version 3, `watcher.observableQuery` is.
 */
export interface Watch {
  readonly watcher?: Partial<ObservableQuery> & { readonly observableQuery?: ObservableQuery };
}

const tracedManagers = new WeakSet<object>();
/** The mark of each of Apollo's subscriptions. The context of its operation has the same mark. */
const marks = new WeakMap<object, symbol>();

export function managerOf({ watcher }: Watch): QueryManager | undefined {
  return (watcher?.observableQuery ?? watcher)?.queryManager;
}

/**
 * Marks all later subscriptions for `isOwner`, and keeps Apollo from sharing the subscriptions of `subscribeToMore`.
 */
export function traceSubscriptions(manager: QueryManager): void {
  if (manager.startGraphQLSubscription === undefined || tracedManagers.has(manager)) return;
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
 * Whether `operation` comes from a `subscribeToMore` of `query`. The link's first operations start before they can be
 * marked, so they match the subscriptions that have no mark either.
 */
export function isOwner(query: ObservableQuery, operation: Operation): boolean {
  const { grapevineMark } = Object(operation.getContext?.());
  return [...(query.subscriptions ?? [])].some((subscription) => marks.get(subscription) === grapevineMark);
}
