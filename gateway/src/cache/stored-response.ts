import type { IncomingHttpHeaders } from 'node:http';
import { ListEntry } from '../collections/linked-list.ts';
import type { Selection } from './vary.ts';

/** Which callers may get a stored response. */
export type Sharing = 'all' | 'principal' | 'none';

/** What the headers of a response say about storing it. */
export interface StoragePolicy {
  readonly sharing: Sharing;
  /** How long the response is fresh, in seconds from age 0. */
  readonly lifetimeSeconds: number;
  /** The age of the response when it arrived, in seconds. */
  readonly initialAgeSeconds: number;
  /** Must be revalidated every time. */
  readonly mustValidate: boolean;
  /** Must never be sent stale, whatever the client accepts. */
  readonly neverStale: boolean;
  /** Whether a client can accept the stale response for longer than the upstream allows. */
  readonly clientMayExtend: boolean;
  /**
   * For how many seconds a stale response may still be sent: while a new response is fetched, and when the upstream
   * fails.
   */
  readonly staleWhileRevalidateSeconds: number;
  readonly staleIfErrorSeconds: number;
  /**
   * When the response was created: its `Date` header, or else the time of its arrival; milliseconds since the Unix
   * epoch.
   */
  readonly dateMs: number;
}

/** Identifies the requests that a response belongs to. */
export interface ResponseKey {
  /** Host and target as the client sent them. */
  readonly uri: string;
  /** Two routes can send different requests for the same URI. */
  readonly route: string;
  /** The only principal that may get the response; undefined if all callers may. */
  readonly principal: string | undefined;
  readonly selection: Selection;
}

/** Estimated memory for the objects around body and headers. */
const overheadBytes = 1_024;

/** A stored response, or a marker that the response cannot be stored. Immutable: a newer response replaces it. */
export class StoredResponse extends ListEntry {
  readonly key: ResponseKey;
  readonly status: number;
  readonly headers: IncomingHttpHeaders;
  readonly body: Buffer;
  readonly policy: StoragePolicy;
  /** When the response was stored, by the monotonic clock. */
  readonly storedMs: number;
  readonly bytes: number;

  constructor(parts: Pick<StoredResponse, 'key' | 'status' | 'headers' | 'body' | 'policy' | 'storedMs'>) {
    super();
    this.key = parts.key;
    this.status = parts.status;
    this.headers = parts.headers;
    this.body = parts.body;
    this.policy = parts.policy;
    this.storedMs = parts.storedMs;
    this.bytes = overheadBytes + parts.body.length + keyBytes(parts.key) + headerBytes(parts.headers);
  }

  /** Its current age in seconds (RFC 9111 section 4.2.3). */
  ageSeconds(nowMs: number): number {
    return this.policy.initialAgeSeconds + (nowMs - this.storedMs) / 1_000;
  }

  /** How much longer the response is fresh, in seconds; negative when it is stale. */
  leftSeconds(nowMs: number): number {
    return this.policy.lifetimeSeconds - this.ageSeconds(nowMs);
  }
}

function keyBytes({ uri, route, principal = '', selection }: ResponseKey): number {
  return selection.reduce((bytes, [, value]) => bytes + value.length, uri.length + route.length + principal.length);
}

function headerBytes(headers: IncomingHttpHeaders): number {
  let bytes = 0;
  for (const name in headers) bytes += name.length + String(headers[name]).length;
  return bytes;
}
