import { isDeepStrictEqual } from 'node:util';
import { LinkedList } from '../collections/linked-list.ts';
import type { ResponseKey, StoredResponse } from './stored-response.ts';
import { type HeaderReader, selects } from './vary.ts';

export interface StoreBounds {
  /** Bodies and headers together. The least recently used response is removed first. */
  readonly maxBytes: number;
  readonly maxEntries: number;
}

/** The request for which a response is looked up. */
export interface CacheQuery {
  readonly uri: string;
  readonly route: string;
  readonly principal: string | undefined;
  readonly read: HeaderReader;
}

/**
 * The most stored responses per URI. All responses of a URI are compared with each request, and a client can create any
 * number of variants by varying a header.
 */
const maxVariants = 32;

/** Stored responses in memory, up to a maximum size. */
export class ResponseStore {
  readonly #bounds: StoreBounds;
  readonly #byUri = new Map<string, StoredResponse[]>();
  /** In order of use, the most recent last. */
  readonly #byUse = new LinkedList<StoredResponse>();
  #bytes = 0;
  #evictions = 0;

  constructor(bounds: StoreBounds) {
    this.#bounds = bounds;
  }

  get entries(): number {
    return this.#byUse.size;
  }

  get bytes(): number {
    return this.#bytes;
  }

  /** Responses removed because the store was full. */
  get evictions(): number {
    return this.#evictions;
  }

  /** Returns the newest response that matches (RFC 9111 section 4.1). */
  find({ uri, route, principal, read }: CacheQuery): StoredResponse | undefined {
    let found: StoredResponse | undefined;
    for (const stored of this.#byUri.get(uri) ?? []) {
      const { key, policy } = stored;
      if (key.route !== route || (key.principal !== undefined && key.principal !== principal)) continue;
      if (found !== undefined && policy.dateMs < found.policy.dateMs) continue;
      if (selects(key.selection, read)) found = stored;
    }
    if (found !== undefined) {
      this.#byUse.delete(found);
      this.#byUse.add(found);
    }
    return found;
  }

  /** Returns the names of the headers by which the responses of this URI differ, if known. */
  variedNames(uri: string, route: string): readonly string[] | undefined {
    const known = this.#byUri.get(uri)?.findLast(({ key }) => key.route === route);
    return known?.key.selection.map(([name]) => name);
  }

  /** Stores a response, replacing any response with the same key. */
  put(stored: StoredResponse): void {
    const { uri } = stored.key;
    const before = this.#byUri.get(uri)?.find(({ key }) => isSameKey(key, stored.key));
    if (before !== undefined) this.delete(before);
    const variants = this.#byUri.getOrInsert(uri, []);
    variants.push(stored);
    this.#byUse.add(stored);
    this.#bytes += stored.bytes;
    const [oldest] = variants;
    if (variants.length > maxVariants && oldest !== undefined) this.#evict(oldest);
    for (const least of this.#byUse) {
      if (this.#bytes <= this.#bounds.maxBytes && this.entries <= this.#bounds.maxEntries) break;
      this.#evict(least);
    }
  }

  /** Does nothing if the response is not stored any more. */
  delete(stored: StoredResponse): void {
    const { uri } = stored.key;
    const variants = this.#byUri.get(uri);
    const index = variants?.indexOf(stored) ?? -1;
    if (variants === undefined || index === -1) return;
    variants.splice(index, 1);
    if (variants.length === 0) this.#byUri.delete(uri);
    this.#byUse.delete(stored);
    this.#bytes -= stored.bytes;
  }

  /** Deletes all responses of a URI. Returns how many. */
  invalidate(uri: string): number {
    const removed = [...(this.#byUri.get(uri) ?? [])];
    for (const stored of removed) this.delete(stored);
    return removed.length;
  }

  /** Deletes the responses of all URIs that `matches`. Returns how many. */
  purge(matches: (uri: string) => boolean): number {
    const addresses = [...this.#byUri.keys()].filter(matches);
    return addresses.reduce((sum, uri) => sum + this.invalidate(uri), 0);
  }

  #evict(stored: StoredResponse): void {
    this.delete(stored);
    this.#evictions++;
  }
}

function isSameKey(a: ResponseKey, b: ResponseKey): boolean {
  return a.route === b.route && a.principal === b.principal && isDeepStrictEqual(a.selection, b.selection);
}
