import type { IncomingHttpHeaders } from 'node:http';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { CacheVerdict } from '../request/cache-verdict.ts';
import type { UpstreamResponse } from '../upstreams/engines/upstream-response.ts';
import type { CacheDirectives } from './cache-control.ts';
import { forwardedStatus, hitStatus } from './cache-status.ts';
import type { CacheableRead, ReadResult, WaitingClient } from './cacheable-read.ts';
import { CopiedStream } from './copied-stream.ts';
import { Flight, Flights } from './flight.ts';
import { Invalidations, type NotifyWorkers } from './invalidations.ts';
import { type CacheParts, LeadingRead } from './leading-read.ts';
import { type Purge, purges } from './purge.ts';
import { type CacheQuery, ResponseStore } from './response-store.ts';
import { reuseOf } from './reuse.ts';
import { staleIfError } from './stale-if-error.ts';
import type { StoredResponse } from './stored-response.ts';
import { selectionOf, selects } from './vary.ts';

/** Contents of the cache, and what it has done. */
export interface CacheStatus {
  readonly entries: number;
  readonly bytes: number;
  /** Responses removed because the cache was full. */
  readonly evictions: number;
  /** Responses removed by writes. */
  readonly invalidations: number;
  /** Requests by what the cache did for them. */
  readonly requests: Readonly<Record<CacheVerdict, number>>;
}

/** Used for refreshes in the background: the client has already received the stale response. */
const noClient: WaitingClient = { onSent: () => {}, onFinished: () => {} };
/**
 * A request joins at most one flight that started before it arrived, and one flight that started later. After that, the
 * request is sent to the upstream separately.
 */
const maxWaits = 2;

/** A shared cache (RFC 9111) that merges identical reads into one request. */
export class ResponseCache {
  readonly #store: ResponseStore;
  readonly #parts: CacheParts;
  readonly #forOtherWorkers: Invalidations | undefined;
  readonly #joinMs: number;
  readonly #clock: Clock;
  readonly #flights = new Flights();
  readonly #requests = { hit: 0, stale: 0, revalidated: 0, collapsed: 0, miss: 0, bypass: 0 };
  #invalidations = 0;
  #order = 0;

  /** `notifyWorkers` is undefined if there are no other workers. */
  constructor(options: GatewayConfig['cache'], clock: Clock, notifyWorkers?: NotifyWorkers) {
    this.#store = new ResponseStore(options);
    this.#forOtherWorkers = notifyWorkers && new Invalidations(notifyWorkers);
    this.#parts = { store: this.#store, clock, maxEntryBytes: options.maxEntryBytes };
    this.#joinMs = options.joinMs;
    this.#clock = clock;
  }

  /** Counts a request by what the cache did for it. */
  count(verdict: CacheVerdict): void {
    this.#requests[verdict]++;
  }

  status(): CacheStatus {
    const { entries, bytes, evictions } = this.#store;
    return { entries, bytes, evictions, invalidations: this.#invalidations, requests: { ...this.#requests } };
  }

  /**
   * Returns a stored response that can be sent immediately; `uncacheable` when it is known that the response cannot be
   * stored; otherwise undefined, and the caller uses `read`. `refresh` builds the request that replaces a stale
   * response in the background. It is undefined if the response to this request could not replace the stored response.
   */
  lookUp(
    query: CacheQuery,
    directives: CacheDirectives,
    refresh: (() => CacheableRead) | undefined,
  ): ReadResult | 'uncacheable' | undefined {
    const stored = this.#store.find(query);
    if (stored === undefined) return undefined;
    const nowMs = this.#clock.monotonicMs();
    if (stored.policy.sharing === 'none') return stored.leftSeconds(nowMs) > 0 ? 'uncacheable' : undefined;
    const reuse = reuseOf(stored, directives, nowMs);
    if (reuse === 'stale' || reuse === 'requested') return undefined;
    if (reuse === 'refresh' && refresh !== undefined) this.#refresh(refresh(), stored);
    const status = hitStatus(stored.leftSeconds(nowMs));
    return { verdict: reuse === 'fresh' ? 'hit' : 'stale', status, response: stored };
  }

  /** Returns the response to a request that `lookUp` could not serve. Rejects like `Forwarding.response`. */
  async read(read: CacheableRead): Promise<ReadResult> {
    const arrived = ++this.#order;
    // The response must not be stored (RFC 9111 section 5.2.1.5), so no other request could use it.
    if (read.directives.has('no-store') || read.hasUncheckedCredentials) return this.#bypass(read);
    for (let waits = 0; waits < maxWaits; waits++) {
      const stored = this.#store.find(read);
      if (stored?.policy.sharing === 'none' && stored.leftSeconds(this.#clock.monotonicMs()) > 0) break;
      const flight = this.#flights.find(read.uri, read.route, read.read);
      if (flight === undefined) return this.#lead(read, stored);
      const leave = flight.join();
      read.client.onFinished(leave);
      const outcome = await flight.wait();
      leave();
      if (outcome === 'unshared') break;
      if (outcome === 'late') flight.isLate = true;
      else if (outcome === 'failed') {
        const stale = staleIfError(stored, read.directives, this.#clock.monotonicMs(), 'stale', undefined);
        if (stale !== undefined) return stale;
      } else if (this.#mayShare(read, arrived, flight, outcome)) {
        const status = forwardedStatus(stored === undefined ? 'uri-miss' : 'stale', { collapsed: true });
        return { verdict: 'collapsed', status, response: outcome };
      }
    }
    return this.#bypass(read);
  }

  /**
   * Handles the response to a write: removes what is stored for its URI and for the URIs that the response names (RFC
   * 9111 section 4.4).
   */
  invalidate(uri: string, { status, headers }: Pick<UpstreamResponse, 'status' | 'headers'>): void {
    if (status < 200 || status >= 400) return;
    for (const address of [uri, ...namedAddresses(uri, headers)]) {
      this.#removeChanged(address);
      this.#forOtherWorkers?.announce(address);
    }
  }

  /** Removes the responses of resources that writes through another worker have changed. */
  receive(changedUris: readonly string[]): void {
    for (const uri of changedUris) this.#removeChanged(uri);
  }

  /**
   * Handles the response to a HEAD: removes the stored GET response if the two responses differ (RFC 9111 section
   * 4.3.5).
   */
  updateFromHead(query: CacheQuery, { status, headers }: Pick<UpstreamResponse, 'status' | 'headers'>): void {
    const stored = this.#store.find(query);
    if (stored === undefined || stored.policy.sharing === 'none' || status !== 200) return;
    const same = ['etag', 'last-modified', 'content-length'].every(
      (name) => headers[name] === undefined || headers[name] === stored.headers[name],
    );
    if (!same) this.#store.delete(stored);
  }

  /** Removes matching responses. Returns how many. */
  purge(purge: Purge): number {
    const matches = purges(purge);
    this.#flights.invalidate(matches);
    return this.#store.purge(matches);
  }

  /** Removes the responses of a resource that has changed. */
  #removeChanged(uri: string): void {
    this.#invalidations += this.#store.invalidate(uri);
    this.#flights.invalidateAt(uri);
  }

  /** Sends this request to the upstream, and shares the response with identical requests. */
  #lead(read: CacheableRead, stored: StoredResponse | undefined): Promise<ReadResult> {
    const { uri, route } = read;
    const selection = selectionOf(this.#store.variedNames(uri, route) ?? [], read.read);
    const flight = new Flight({ uri, route, selection, order: ++this.#order }, this.#joinMs);
    this.#flights.add(flight);
    void flight.outcome.then(() => this.#flights.delete(flight));
    return new LeadingRead(this.#parts, read, flight, stored).fetch();
  }

  /** Whether a request that waited for a flight may get its response. */
  #mayShare(read: CacheableRead, arrived: number, flight: Flight, response: StoredResponse): boolean {
    const { principal, selection } = response.key;
    if (principal !== undefined && principal !== read.principal) return false;
    if (!selects(selection, read.read)) return false;
    // The flight started after this request arrived, so its response is as new as the response to a separate request
    // would be.
    if (flight.order > arrived) return true;
    return reuseOf(response, read.directives, this.#clock.monotonicMs()) === 'fresh';
  }

  /** Sends the request by itself: with the client's own conditions, and without storing the response. */
  async #bypass(read: CacheableRead): Promise<ReadResult> {
    const { exchange, response } = read.fetch(undefined);
    read.client.onSent(exchange);
    read.client.onFinished(() => exchange.cancel());
    return { verdict: 'bypass', status: forwardedStatus('bypass'), response: await response };
  }

  /** Fetches a new response while the client gets the stale response. */
  #refresh(read: CacheableRead, stored: StoredResponse): void {
    if (this.#flights.find(read.uri, read.route, read.read) !== undefined) return;
    this.#lead({ ...read, client: noClient }, stored).then(
      ({ response: { body } }) => {
        // The rest of the body is only needed for the copy.
        if (body instanceof CopiedStream) body.continueWithoutClient();
        else if ('cancel' in body) body.cancel();
      },
      // The next request that needs this response will fail in the same way and report the error.
      () => {},
    );
  }
}

/** Returns the URIs on the same host that a response names as changed (RFC 9111 section 4.4). */
function namedAddresses(uri: string, { location, 'content-location': contentLocation }: IncomingHttpHeaders): string[] {
  return [location, contentLocation].flatMap((reference) => {
    const url = typeof reference === 'string' ? URL.parse(reference, uri) : null;
    if (url === null || url.origin !== new URL(uri).origin) return [];
    // Cache keys have the host as the client wrote it, which a URL parser may change.
    return uri.slice(0, uri.indexOf('/', uri.indexOf('//') + 2)) + url.pathname + url.search;
  });
}
