import type { DocumentNode } from 'graphql';
import { combineTokens, covers } from '../reading/consistency.ts';
import type { Operation } from './link-types.ts';
import { type ByKind, objectAt, type Request, type ResumableSubscription, withPageField } from './position-fields.ts';

interface Write extends Request {
  readonly dataId?: string;
  readonly result: unknown;
}

/** What the link uses of Apollo's `InMemoryCache`. */
interface Cache {
  /** The queries that components show. Apollo has no public way from a link to them. */
  readonly watches?: Iterable<Request>;
  diff(options: Request & object): { readonly result?: unknown };
  watch(options: Request): unknown;
  write(options: Write): unknown;
}

/** An event of `messageAdded` that the application is handling. */
interface Added {
  readonly selection: string;
  readonly token: string;
  readonly id: string | undefined;
  /** Whether a list at `position` has all earlier events. */
  isNext(list: string, position: string): boolean;
}

const byCache = new WeakMap<Cache, CachedLists>();

/**
 * Stores the positions of each list in Apollo's cache as a field of that list, so that both are replaced, evicted and
 * restored together. Only a write shows which list an event is for, so this wraps the cache's `write`.
 */
export class CachedLists {
  readonly #cache: Cache;
  readonly #listeners = new Set<(selections: ByKind, positions: ByKind, isNewPage: boolean) => void>();
  /** By document and the paths of its pages. The cache reuses results only for the same document object. */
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
    const [write, watch] = [cache.write.bind(cache), cache.watch.bind(cache)];
    cache.write = (options) => this.#write(options, write);
    cache.watch = (options) => {
      for (const { selections, positions } of this.#read(options).lists) this.#report(selections, positions, false);
      return watch(options);
    };
  }

  /** The positions of the watched lists that a subscription fits; undefined for one that is not in the cache. */
  watched({ kind, selection }: ResumableSubscription): (string | undefined)[] {
    const lists = [...(this.#cache.watches ?? [])].flatMap((watch) => this.#read(watch).lists);
    return lists.filter(({ selections }) => selections[kind] === selection).map(({ positions }) => positions?.[kind]);
  }

  /** Calls `listener` when such a list gets a watcher or a new page, until the returned function is called. */
  onList({ kind, selection }: ResumableSubscription, listener: (position: string, isNewPage: boolean) => void) {
    const ifFitting = (selections: ByKind, positions: ByKind, isNewPage: boolean): void => {
      if (selections[kind] === selection) listener(positions[kind], isNewPage);
    };
    this.#listeners.add(ifFitting);
    return (): void => void this.#listeners.delete(ifFitting);
  }

  /** While `deliver` runs, a write moves a list past the event. It is dropped if the event is not next for the list. */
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
    for (const { path, selections, positions: before } of lists) {
      const ofPage = objectAt(options.result, path).grapevinePositions;
      let positions = ofPage ?? before ?? null;
      if (ofPage) this.#report(selections, ofPage, true);
      else if (before && selections.messageAdded === added?.selection) {
        const { messageAdded: position } = before;
        const list = JSON.stringify([path, options.variables]);
        if (!added.isNext(list, position) || covers(position, added.token)) return undefined;
        // A token also covers skipped messages of other nodes, so it can be ahead of a page that has its message.
        if (added.id && objectAt(stored, path).edges?.some(({ node }) => node?.id === added.id)) result = stored;
        positions = { ...before, messageAdded: combineTokens(position, added.token) };
      }
      result = withPositions(result, path, positions);
    }
    return write({ ...options, query, result });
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
    const lists = pages.map((page) => ({ ...page, positions: objectAt(stored, page.path).grapevinePositions }));
    return { query, stored, lists };
  }

  #report(selections: ByKind, positions: ByKind | null | undefined, isNewPage: boolean): void {
    if (positions) for (const listener of this.#listeners) listener(selections, positions, isNewPage);
  }
}

/** Returns a copy of `data`, which can be frozen, in which the list at `path` has these positions. */
function withPositions(data: unknown, [key, ...rest]: readonly string[], positions: ByKind | null): unknown {
  if (data == null) return data;
  if (key === undefined) return { ...data, grapevinePositions: positions };
  return { ...data, [key]: withPositions(Object(data)[key], rest, positions) };
}
