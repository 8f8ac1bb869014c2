import type { DocumentNode } from 'graphql';
import type { Operation } from './link-types.ts';
import {
  hasResponse,
  objectAt,
  type PageField,
  type Request,
  type ResumableSubscription,
  withDefaults,
  withFields,
  withoutMessages,
  withPageField,
} from './position-fields.ts';
import { checkVersion } from './tested-versions.ts';
import {
  managerOf,
  type ObservableQuery,
  type QueryManager,
  traceSubscriptions,
  type Watch,
} from './watched-queries.ts';

interface Write extends Request {
  readonly dataId?: string;
  readonly result: unknown;
}

/** What the link uses of Apollo's `InMemoryCache`. */
interface Cache {
  readonly watches?: Iterable<Watch>;
  diff(options: Request & object): { readonly result?: unknown };
  write(options: Write): unknown;
  reset(options?: object): unknown;
  evict(options: { readonly id?: string; readonly fieldName?: string; readonly broadcast: boolean }): unknown;
  gc(): unknown;
}

/** A list that a component shows. */
export interface WatchedList extends PageField {
  /** Whether the cache has the server's response. For a topic without messages, that can be null instead of a list. */
  readonly isLoaded: boolean;
  readonly position: string | undefined;
  readonly query: ObservableQuery;
}

/** An event that the application is handling. */
export interface Delivery extends Pick<ResumableSubscription, 'kind' | 'selection'> {
  /** The id of an added message. */
  readonly id: string | undefined;
  /**
   * Returns the position of a list with the added message: null if unknown, undefined if the list must not take the
   * message.
   */
  positionAfter(list: { name: string; position: string; hasMessage: boolean }): string | null | undefined;
}

/** `newPageOf` is the name of a list that gets a new page. */
type ChangeListener = (newPageOf?: string) => void;

/** `resetStore` and `clearStore` cancel the queries that are under way, and `cache.reset()` does not. */
type ResetListener = (reset: { readonly cancelsQueries: boolean }) => void;

const byCache = new WeakMap<Cache, CachedLists>();

/**
 * Stores the positions of each list in Apollo's cache as a field of that list, so that both are replaced, evicted and
 * restored together. Only a write shows which list an event is for, so this wraps the cache's `write`.
 */
export class CachedLists {
  readonly #cache: Cache;
  /** With a version of Apollo that is not tested, no list has a position. */
  readonly #isTested: boolean;
  readonly #listeners = new Map<ChangeListener, ResumableSubscription>();
  readonly #resetListeners = new Set<ResetListener>();
  /**
   * By original document, its versions with the added field for positions. They are kept, because Apollo's cache reuses
   * its results only for the same document object.
   */
  readonly #documents = new WeakMap<DocumentNode, Record<string, DocumentNode>>();
  /**
   * The query manager of the latest client. Unlike the cache, it also knows queries that are loading or have
   * `no-cache`.
   */
  #manager: QueryManager | undefined;
  #delivery: (Delivery & { isWritten: boolean }) | undefined;

  /** Version 4 passes the client with an operation, and version 3 the cache. */
  static of(operation: Operation): CachedLists | undefined {
    const { client, getContext } = Object(operation);
    const cache: Cache | undefined = (client ?? getContext?.())?.cache;
    if (cache === undefined) return undefined;
    const lists = byCache.get(cache) ?? new CachedLists(cache, checkVersion(client?.version, cache));
    lists.#findManagers(client?.queryManager);
    return lists;
  }

  private constructor(cache: Cache, isTested: boolean) {
    this.#cache = cache;
    this.#isTested = isTested;
    byCache.set(cache, this);
    const write = cache.write.bind(cache);
    cache.write = (options) => {
      // Every write to a list drops duplicate messages, including a write by the application.
      const result = withoutMessages(options.query, options.result, (id, before) => before.has(id));
      return this.#write({ ...options, result }, write);
    };
    const reset = cache.reset.bind(cache);
    cache.reset = (options) => {
      // `resetStore` and `clearStore` always pass options, and a direct call rarely does.
      for (const listener of [...this.#resetListeners]) listener({ cancelsQueries: options !== undefined });
      this.#notifyAll();
      return reset(options);
    };
  }

  /** The queries that components show. */
  queries(): ObservableQuery[] {
    return this.#findManagers().flatMap((manager) => [...(manager.getObservableQueries?.().values() ?? [])]);
  }

  /**
   * The lists of these queries that match a subscription. With `no-cache`, a list is treated as loaded, but has no
   * position.
   */
  listsOf(queries: readonly ObservableQuery[], { kind, selection }: ResumableSubscription): WatchedList[] {
    return queries.flatMap((query) => {
      const { lists } = this.#read(withDefaults({ query: query.query, variables: query.variables ?? {} }));
      const fitting = lists.filter(({ selections }) => selections[kind] === selection);
      const uncached = query.options.fetchPolicy === 'no-cache' && { isLoaded: true, position: undefined };
      return fitting.map(({ positions, ...list }) => ({ ...list, position: positions?.[kind], query, ...uncached }));
    });
  }

  /**
   * Calls `listener` when a matching list is loaded, gets a page, or is dropped. The returned function removes the
   * listener.
   */
  onChange(subscription: ResumableSubscription, listener: ChangeListener): () => void {
    this.#listeners.set(listener, subscription);
    return () => void this.#listeners.delete(listener);
  }

  /**
   * Calls `listener` before the cache is emptied. Adding the same listener again has no effect. The returned function
   * removes the listener.
   */
  onReset(listener: ResetListener): () => void {
    this.#resetListeners.add(listener);
    return () => void this.#resetListeners.delete(listener);
  }

  /** Evicts these fields of `Query`, and the results that Apollo keeps of subscriptions and mutations. */
  evict(rootFields: ReadonlySet<string>): void {
    for (const fieldName of rootFields) this.#cache.evict({ fieldName, broadcast: false });
    for (const id of ['ROOT_SUBSCRIPTION', 'ROOT_MUTATION']) this.#cache.evict({ id, broadcast: false });
    this.#cache.gc();
    this.#notifyAll();
  }

  /**
   * While `deliver` runs, `delivery` decides whether a write may change a list. Returns whether a matching list was
   * written meanwhile.
   */
  during(delivery: Delivery, deliver: () => void): boolean {
    const running = { ...delivery, isWritten: false };
    this.#delivery = running;
    try {
      deliver();
      return running.isWritten;
    } finally {
      this.#delivery = undefined;
    }
  }

  #findManagers(ofClient?: QueryManager): QueryManager[] {
    const found = [ofClient ?? this.#manager, ...[...(this.#cache.watches ?? [])].map(managerOf)];
    const managers = [...new Set(found)].filter((manager) => manager !== undefined);
    [this.#manager] = managers;
    for (const manager of managers) traceSubscriptions(manager);
    return managers;
  }

  #notify(selections: PageField['selections'], newPageOf?: string): void {
    for (const [listener, { kind, selection }] of this.#listeners) {
      if (selections[kind] === selection) listener(newPageOf);
    }
  }

  #notifyAll(): void {
    for (const listener of this.#listeners.keys()) listener();
  }

  #write(options: Write, write: (options: Write) => unknown): unknown {
    const { query, stored, lists } = this.#read(options, options.dataId);
    const delivery = this.#delivery;
    let { result } = options;
    for (const { name, path, selections, positions, isLoaded } of lists) {
      const ofPage = objectAt(options.result, path).grapevinePositions;
      if (ofPage || (!isLoaded && hasResponse(result, path))) this.#notify(selections, ofPage ? name : undefined);
      let fields = { grapevinePositions: ofPage ?? positions ?? null };
      const isDelivered = delivery !== undefined && !ofPage && selections[delivery.kind] === delivery.selection;
      if (isDelivered) delivery.isWritten = true;
      // A repeated erasure does no harm, so only `messageAdded` moves the position of a list.
      if (isDelivered && positions && delivery.kind === 'messageAdded') {
        const old = objectAt(stored, path);
        // The message can be there already: from a mutation's `update`, or from a page that another node has sent.
        const hasMessage =
          delivery.id !== undefined && old.edges?.some(({ node }) => node?.id === delivery.id) === true;
        const after = delivery.positionAfter({ name, position: positions.messageAdded, hasMessage });
        if (after === undefined) return undefined;
        const grapevinePositions = after === null ? null : { ...positions, messageAdded: after };
        fields = { ...(hasMessage && old), grapevinePositions };
      }
      result = withFields(result, path, fields);
    }
    // Without any positions, the field may belong to another schema.
    const isOurs = lists.some((one) => one.positions !== undefined || objectAt(result, one.path).grapevinePositions);
    return write(isOurs ? { ...options, query, result } : options);
  }

  /** Returns the document with a field for the positions of its lists, and the cached result of that document. */
  #read({ query: original, variables = {} }: Request, id?: string) {
    const { query: changed, pages } = withPageField({ query: original, variables }, 'grapevinePositions');
    if (pages.length === 0) return { query: original, stored: undefined, lists: [] };
    const documents = this.#documents.get(original) ?? {};
    this.#documents.set(original, documents);
    const paths = pages.map(({ path }) => path).join(' ');
    const query = documents[paths] ?? changed;
    documents[paths] = query;
    const options = { query, variables, id, optimistic: false, returnPartialData: true };
    const stored = this.#cache.diff(options).result;
    const lists = pages.map((page) => {
      const { grapevinePositions: found } = objectAt(stored, page.path);
      const positions = found && !this.#isTested ? null : found;
      return { ...page, isLoaded: hasResponse(stored, page.path), positions };
    });
    return { query, stored, lists };
  }
}
