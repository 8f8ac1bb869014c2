import type { DocumentNode } from 'graphql';
import type { Operation } from './link-types.ts';
import {
  objectAt,
  type PageField,
  type Request,
  type ResumableSubscription,
  rootFieldsOf,
  withFields,
  withPageField,
} from './position-fields.ts';
import { missingInternal, type ObservableQuery, queryOf, traceSubscriptions, type Watch } from './watched-queries.ts';

interface Write extends Request {
  readonly dataId?: string;
  readonly result: unknown;
}

/** What the link uses of Apollo's `InMemoryCache`. */
interface Cache {
  readonly watches?: Iterable<Watch>;
  diff(options: Request & object): { readonly result?: unknown };
  watch(options: Watch): unknown;
  write(options: Write): unknown;
  reset(options?: object): unknown;
  evict(options: { readonly fieldName: string; readonly broadcast: boolean }): unknown;
  gc(): unknown;
}

/** A list that a component shows. */
export interface WatchedList extends PageField {
  readonly isStored: boolean;
  readonly position: string | undefined;
  readonly query: ObservableQuery | undefined;
}

/** An event of `messageAdded` that the application is handling. */
export interface Added {
  readonly selection: string;
  readonly id: string | undefined;
  /** Returns the position of a list once it has the event, or undefined if the list must not take it. */
  positionAfter(list: {
    readonly name: string;
    readonly position: string;
    readonly hasMessage: boolean;
  }): string | undefined;
}

export interface ListChange {
  /** The name of a list that gets a new page. */
  readonly newPageOf?: string;
}

/** `resetStore` and `clearStore` cancel the queries that are under way, and `cache.reset()` does not. */
type ResetListener = (reset: { readonly cancelsQueries: boolean }) => void;

const byCache = new WeakMap<Cache, CachedLists>();

/**
 * Stores the positions of each list in Apollo's cache as a field of that list, so that both are replaced, evicted and
 * restored together. Only a write shows which list an event is for, so this wraps the cache's `write`.
 */
export class CachedLists {
  readonly #cache: Cache;
  readonly #listeners = new Map<(change: ListChange) => void, ResumableSubscription>();
  readonly #resetListeners = new Set<ResetListener>();
  /** The changed documents are kept, because the cache reuses its results only for the same document object. */
  readonly #documents = new WeakMap<DocumentNode, Record<string, DocumentNode>>();
  #added: Added | undefined;

  /** Version 4 passes the client with an operation, and version 3 the cache. */
  static of(operation: Operation): CachedLists | undefined {
    const { client, getContext } = Object(operation);
    const cache: Cache | undefined = (client ?? getContext?.())?.cache;
    traceSubscriptions(client?.queryManager);
    return cache && (byCache.get(cache) ?? new CachedLists(cache));
  }

  private constructor(cache: Cache) {
    this.#cache = cache;
    byCache.set(cache, this);
    for (const watch of cache.watches ?? []) traceSubscriptions(queryOf(watch)?.queryManager);
    const write = cache.write.bind(cache);
    cache.write = (options) => this.#write(options, write);
    const watch = cache.watch.bind(cache);
    cache.watch = (options) => {
      traceSubscriptions(queryOf(options)?.queryManager);
      for (const { selections } of this.#read(options).lists) this.#notify(selections);
      return watch(options);
    };
    const reset = cache.reset.bind(cache);
    cache.reset = (options) => {
      // `resetStore` and `clearStore` always pass options, and a direct call rarely does.
      for (const listener of [...this.#resetListeners]) listener({ cancelsQueries: options !== undefined });
      this.#notifyAll();
      return reset(options);
    };
  }

  /** Throws `TypeError` if Apollo lacks something private without which lists would silently miss messages. */
  requireInternals(): void {
    // `batch` came with version 3.4, since which a watch names its query.
    const ofCache = ['watches', 'batch'].filter((name) => !(name in this.#cache)).map((name) => `cache.${name}`);
    const [missing] = [...ofCache, ...this.#watches.flatMap((watch) => missingInternal(watch) ?? [])];
    if (missing === undefined) return;
    throw new TypeError(`grapevine/apollo found no ${missing}. Expected Apollo Client 3.14 or 4.3 with InMemoryCache.`);
  }

  /** The watched lists that fit a subscription, in the queries that `isWanted` selects. */
  watched(
    { kind, selection }: ResumableSubscription,
    isWanted: (query: ObservableQuery | undefined) => boolean = () => true,
  ): WatchedList[] {
    return this.#watches.flatMap((watch) => {
      const query = queryOf(watch);
      if (!isWanted(query)) return [];
      const lists = this.#read(watch).lists.filter(({ selections }) => selections[kind] === selection);
      return lists.map(({ positions, ...list }) => ({ ...list, position: positions?.[kind], query }));
    });
  }

  /**
   * Calls `listener` when a list that fits the subscription gets a page or a watcher, or is dropped. The returned
   * function ends this, and calls the other listeners, because one of them may have to take over a list.
   */
  onChange(subscription: ResumableSubscription, listener: (change: ListChange) => void): () => void {
    this.#listeners.set(listener, subscription);
    return () => {
      this.#listeners.delete(listener);
      this.#notify({ [subscription.kind]: subscription.selection });
    };
  }

  /** Calls `listener` before the cache is emptied. Adding it again has no effect. The returned function ends this. */
  onReset(listener: ResetListener): () => void {
    this.#resetListeners.add(listener);
    return () => void this.#resetListeners.delete(listener);
  }

  /** Evicts these fields of `Query`, and refetches the queries that show them. */
  readAgain(rootFields: ReadonlySet<string>): void {
    const showing = this.#watches.filter(({ query }) => rootFieldsOf(query).some((name) => rootFields.has(name)));
    for (const fieldName of rootFields) this.#cache.evict({ fieldName, broadcast: false });
    this.#cache.gc();
    this.#notifyAll();
    // Each query shows its own error.
    void Promise.allSettled(showing.map((watch) => queryOf(watch)?.refetch()));
  }

  /** While `deliver` runs, `added` decides whether a write may change a list. */
  during(added: Added, deliver: () => void): void {
    this.#added = added;
    try {
      deliver();
    } finally {
      this.#added = undefined;
    }
  }

  get #watches(): Watch[] {
    return [...(this.#cache.watches ?? [])];
  }

  #notify(selections: PageField['selections'], change: ListChange = {}): void {
    for (const [listener, { kind, selection }] of this.#listeners) if (selections[kind] === selection) listener(change);
  }

  #notifyAll(): void {
    for (const listener of this.#listeners.keys()) listener({});
  }

  #write(options: Write, write: (options: Write) => unknown): unknown {
    const { query, stored, lists } = this.#read(options, options.dataId);
    const added = this.#added;
    let { result } = options;
    const edgesOf = (data: unknown, path: readonly string[]): string => JSON.stringify(objectAt(data, path).edges);
    let updated = lists.filter(({ selections }) => added && selections.messageAdded === added.selection);
    // Each of several lists in one query can have its own `subscribeToMore`, which leaves the others as they are.
    if (updated.length > 1) updated = updated.filter(({ path }) => edgesOf(result, path) !== edgesOf(stored, path));
    let refused = 0;
    for (const list of lists) {
      const { path, positions } = list;
      const ofPage = objectAt(options.result, path).grapevinePositions;
      let fields = { grapevinePositions: ofPage ?? positions ?? null };
      if (ofPage) this.#notify(list.selections, { newPageOf: list.name });
      else if (added && positions && updated.includes(list)) {
        const old = objectAt(stored, path);
        // The message can be there already: from a mutation's `update`, or from a page that another node has sent.
        const hasMessage = added.id !== undefined && old.edges?.some(({ node }) => node?.id === added.id) === true;
        const after = added.positionAfter({ name: list.name, position: positions.messageAdded, hasMessage });
        if (after === undefined || hasMessage) fields = { ...old, ...fields };
        if (after !== undefined) fields.grapevinePositions = { ...positions, messageAdded: after };
        else if (++refused === updated.length) return undefined;
      }
      result = withFields(result, path, fields);
    }
    // Without any positions, the field may belong to another schema.
    const hasPositions = lists.some(({ path }) => objectAt(result, path).grapevinePositions);
    return write(hasPositions ? { ...options, query, result } : options);
  }

  /** Returns the document with a field for the positions of its lists, and what the cache has for it. */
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
      const list = objectAt(stored, page.path);
      return { ...page, isStored: Object.keys(list).length > 0, positions: list.grapevinePositions };
    });
    return { query, stored, lists };
  }
}
