import type { IncomingHttpHeaders } from 'node:http';
import { requestIdHeader } from '@grapevine/shared/http/problem-handler.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { isEventStream } from '../upstreams/engines/attempt.ts';
import { ClientDisconnected } from '../upstreams/engines/failures.ts';
import { isWebSocket, type UpstreamResponse } from '../upstreams/engines/upstream-response.ts';
import { type ForwardReason, forwardedStatus } from './cache-status.ts';
import type { CacheableRead, ReadResult } from './cacheable-read.ts';
import { conditionsFor, confirms, updatedHeaders } from './conditions.ts';
import { CopiedStream } from './copied-stream.ts';
import type { Flight } from './flight.ts';
import type { ResponseStore } from './response-store.ts';
import { type Reuse, reuseOf } from './reuse.ts';
import { staleIfError, staleIfErrorStatuses } from './stale-if-error.ts';
import { storagePolicyOf } from './storage-policy.ts';
import { type StoragePolicy, StoredResponse } from './stored-response.ts';
import { selectionOf, variedNames } from './vary.ts';

/** What a read needs to store its response. */
export interface CacheParts {
  readonly store: ResponseStore;
  readonly clock: Clock;
  /** Longer bodies are not stored. */
  readonly maxEntryBytes: number;
}

/**
 * How long the cache remembers that a response cannot be stored. Requests for that response then do not wait for each
 * other, and keep their conditions.
 */
const uncacheableSeconds = 10;
const noBytes = Buffer.alloc(0);

/**
 * The request that is sent to the upstream for itself and for all identical requests that wait. This read settles their
 * flight and stores the response if that is allowed.
 */
export class LeadingRead {
  readonly #parts: CacheParts;
  readonly #read: CacheableRead;
  readonly #flight: Flight;
  /** The stored response, if it can be used at all. */
  readonly #stored: StoredResponse | undefined;
  readonly #requestedMs: number;
  readonly #forwardReason: ForwardReason;

  /** `stored` is what the store has for the request. */
  constructor(parts: CacheParts, read: CacheableRead, flight: Flight, stored: StoredResponse | undefined) {
    const { store, clock } = parts;
    this.#parts = parts;
    this.#read = read;
    this.#flight = flight;
    this.#stored = stored?.policy.sharing === 'none' ? undefined : stored;
    this.#requestedMs = clock.monotonicMs();
    const reuse = this.#stored === undefined ? undefined : reuseOf(this.#stored, read.directives, this.#requestedMs);
    this.#forwardReason = forwardReasonOf(reuse, store.variedNames(read.uri, read.route) !== undefined);
  }

  /** Sends the request, with conditions if there is a stored response. Rejects like `Forwarding.response`. */
  async fetch(): Promise<ReadResult> {
    const read = this.#read;
    const stored = this.#stored;
    const flight = this.#flight;
    try {
      const { exchange, response: pending } = read.fetch(stored === undefined ? [] : conditionsFor(stored.headers));
      read.client.onSent(exchange);
      flight.onAbandoned(() => exchange.cancel());
      read.client.onFinished(flight.join());
      const response = await pending;
      if (response.status === 304 && stored !== undefined) {
        if (confirms(response.headers, stored.headers)) return this.#confirmed(stored, response);
        this.#parts.store.delete(stored);
        return await new LeadingRead(this.#parts, read, flight, undefined).fetch();
      }
      const stale = staleIfErrorStatuses.has(response.status) ? this.#staleIfError(response.status) : undefined;
      if (stale === undefined) return this.#fetched(response);
      if ('cancel' in response.body) response.body.cancel();
      flight.settle('failed');
      return stale;
    } catch (error) {
      flight.settle('failed');
      const stale = error instanceof ClientDisconnected ? undefined : this.#staleIfError(undefined);
      if (stale === undefined) throw error;
      return stale;
    }
  }

  #staleIfError(status: number | undefined): ReadResult | undefined {
    const nowMs = this.#parts.clock.monotonicMs();
    return staleIfError(this.#stored, this.#read.directives, nowMs, this.#forwardReason, status);
  }

  /** The stored response is still valid; its new policy comes from the 304 (RFC 9111 section 4.3.4). */
  #confirmed(stored: StoredResponse, response: UpstreamResponse): ReadResult {
    const headers = updatedHeaders(stored.headers, withDate(response.headers, this.#parts.clock.wallMs()));
    const policy = this.#policy(stored.status, headers);
    const confirmed = this.#storedResponse(stored.status, headers, stored.body, policy);
    this.#save(confirmed);
    this.#flight.settle(policy.sharing === 'none' ? 'unshared' : confirmed);
    const leftSeconds = confirmed.leftSeconds(this.#parts.clock.monotonicMs());
    const status = forwardedStatus(this.#forwardReason, {
      status: 304,
      leftSeconds,
      stored: policy.sharing !== 'none',
    });
    return { verdict: 'revalidated', status, response: confirmed };
  }

  /** Returns a new response, and stores a copy if that is allowed. */
  #fetched(response: UpstreamResponse): ReadResult {
    const { clock, maxEntryBytes } = this.#parts;
    const flight = this.#flight;
    const headers = withDate(response.headers, clock.wallMs());
    const policy = this.#policy(response.status, headers);
    const { body } = response;
    const save = (copy: Buffer): void => {
      const stored = this.#storedResponse(response.status, headers, copy, policy);
      this.#save(stored);
      flight.settle(stored);
    };
    const shared = policy.sharing !== 'none' && this.#fits(response);
    if (!shared || isWebSocket(body)) {
      this.#markUncacheable(response.status, headers, policy);
      return { verdict: 'miss', status: forwardedStatus(this.#forwardReason), response };
    }
    if (Buffer.isBuffer(body)) {
      save(copyOf(body));
      return { verdict: 'miss', status: forwardedStatus(this.#forwardReason, { stored: true }), response };
    }
    const copy = new CopiedStream(body, maxEntryBytes, (whole) =>
      whole === undefined ? flight.settle('unshared') : save(whole),
    );
    flight.onAbandoned(() => copy.cancel());
    // If this client disconnects, the transfer continues for the waiting requests.
    this.#read.client.onFinished(() => {
      if (flight.waiting > 0) copy.continueWithoutClient();
    });
    return { verdict: 'miss', status: forwardedStatus(this.#forwardReason), response: { ...response, body: copy } };
  }

  #fits({ headers, body }: UpstreamResponse): boolean {
    const length = Buffer.isBuffer(body) ? body.length : Number(headers['content-length'] ?? 0);
    return length <= this.#parts.maxEntryBytes && !isEventStream(headers);
  }

  #save(stored: StoredResponse): void {
    const { store } = this.#parts;
    if (this.#stored !== undefined) store.delete(this.#stored);
    if (stored.policy.sharing === 'none' || this.#flight.invalidated) return;
    store.put(stored);
  }

  /** Removes the outdated stored response, and remembers that the new response cannot be stored. */
  #markUncacheable(status: number, headers: IncomingHttpHeaders, policy: StoragePolicy): void {
    const { store } = this.#parts;
    this.#flight.settle('unshared');
    // A server error says nothing about the next response.
    if (this.#stored !== undefined && status < 500) store.delete(this.#stored);
    if (status >= 400 || this.#flight.invalidated) return;
    const uncacheable = {
      ...policy,
      sharing: 'none',
      lifetimeSeconds: uncacheableSeconds,
      initialAgeSeconds: 0,
    } as const;
    store.put(this.#storedResponse(status, { vary: headers.vary }, noBytes, uncacheable));
  }

  #policy(status: number, headers: IncomingHttpHeaders): StoragePolicy {
    const { clock } = this.#parts;
    const times = { receivedMs: clock.wallMs(), delayMs: clock.monotonicMs() - this.#requestedMs };
    return storagePolicyOf(this.#read.principal !== undefined, status, headers, times);
  }

  #storedResponse(status: number, received: IncomingHttpHeaders, body: Buffer, policy: StoragePolicy): StoredResponse {
    const { uri, route, principal, read } = this.#read;
    // Many servers echo the request id. The id must not be stored, because later requests have other ids.
    const { [requestIdHeader]: _id, ...headers } = received;
    const selection = selectionOf(variedNames(headers), read);
    const owner = policy.sharing === 'principal' ? principal : undefined;
    const key = { uri, route, principal: owner, selection };
    return new StoredResponse({ key, status, headers, body, policy, storedMs: this.#parts.clock.monotonicMs() });
  }
}

function forwardReasonOf(reuse: Reuse | undefined, hasOtherVariants: boolean): ForwardReason {
  if (reuse === undefined) return hasOtherVariants ? 'vary-miss' : 'uri-miss';
  return reuse === 'requested' ? 'request' : 'stale';
}

/** A recipient with a clock adds a missing `Date` (RFC 9110 section 6.6.1). */
function withDate(headers: IncomingHttpHeaders, wallMs: number): IncomingHttpHeaders {
  return headers.date === undefined ? { ...headers, date: new Date(wallMs).toUTCString() } : headers;
}

/** Copies the bytes: a chunk from a connection is a part of a larger buffer, which would stay in memory as a whole. */
function copyOf(body: Buffer): Buffer {
  const copy = Buffer.allocUnsafeSlow(body.length);
  body.copy(copy);
  return copy;
}
