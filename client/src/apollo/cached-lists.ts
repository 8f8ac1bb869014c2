import type { DocumentNode } from 'graphql';
import { combineTokens } from '../reading/consistency.ts';
import type { ByKind, Operation } from './link-types.ts';
import { objectAt, type Request, type ResumableSubscription, withFields, withPageField } from './position-fields.ts';
import { queryOf, stopSharing, type Watch } from './watched-queries.ts';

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
}

/** An event of `messageAdded` that the application is handling. */
interface Added {
  readonly selection: string;
  readonly token: string;
  readonly id: string | undefined;
  /** Whether it is the first event that a list at `position` lacks. */
  isNext(list: string, position: string): boolean;
}

type Listener = (selections: Partial<ByKind>, positions: ByKind | null | undefined, isNewPage: boolean) => void;

const byCache = new WeakMap<Cache, CachedLists>();

/**
 * Stores the positions of each list in Apollo's cache as a field of that list, so that both are replaced, evicted and
 * restored together. Only a write shows which list an event is for, so this wraps the cache's `write`.
 */
export class CachedLists {
  readonly #cache: Cache;
  readonly #listeners = new Set<Listener>();
  /** The changed documents are kept, because the cache reuses its results only for the same document object. */
  readonly #documents = new WeakMap<DocumentNode, Record<string, DocumentNode>>();
  #added: Added | undefined;

  /** Version 4 passes the client with an operation, and version 3 the cache. */
  static of(operation: Operation): CachedLists | undefined {
    const { client, getContext } = Object(operation);
    const cache: Cache | undefined = (client ?? getContext?.())?.cache;
    return cache && (byCache.get(cache) ?? new CachedLists(cache));
  }

  private constructor(cache: Cache) {
    this.#cache = cache;
    byCache.set(cache, this);
    for (const watch of cache.watches ?? []) stopSharing(watch);
    const [write, watch] = [cache.write.bind(cache), cache.watch.bind(cache)];
    cache.write = (options) => this.#write(options, write);
    cache.watch = (options) => {
      stopSharing(options);
      for (const { isStored, selections, positions } of this.#read(options).lists) {
        if (isStored) for (const listener of this.#listeners) listener(selections, positions, false);
      }
      return watch(options);
    };
  }

  /** The watched lists that a subscription may update. */
  watched({ kind, selection }: ResumableSubscription) {
    return [...(this.#cache.watches ?? [])].flatMap((watch) =>
      this.#read(watch)
        .lists.filter(({ selections }) => selections[kind] === selection)
        .map(({ isStored, positions }) => ({ isStored, position: positions?.[kind], query: queryOf(watch) })),
    );
  }

  /** Calls `listener` when a stored list gets a watcher or a new page, until the returned function is called. */
  onList(listener: Listener): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** While `deliver` runs, a write changes a list only if the event is the next one that the list lacks. */
  during(added: Added, deliver: () => void): void {
    this.#added = added;
    try {
      deliver();
    } finally {
      this.#added = undefined;
    }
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
      if (ofPage) for (const listener of this.#listeners) listener(list.selections, ofPage, true);
      else if (added && positions && updated.includes(list)) {
        const [position, old] = [positions.messageAdded, objectAt(stored, path)];
        const isNext = added.isNext(JSON.stringify([path, options.variables]), position);
        // The message can be there already: from a mutation's `update`, or from a page that another node has sent.
        const hasMessage = added.id && old.edges?.some(({ node }) => node?.id === added.id);
        if (!isNext || hasMessage) fields = { ...old, ...fields };
        if (isNext) fields.grapevinePositions = { ...positions, messageAdded: combineTokens(position, added.token) };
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
