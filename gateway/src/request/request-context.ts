import type { IncomingHttpHeaders } from 'node:http';
import type { Socket } from 'node:net';
import type { Duplex, Readable } from 'node:stream';
import type { ErrorCode } from '@grapevine/shared/errors/catalogue.ts';
import type { Route } from '@grapevine/shared/routes/route.ts';
import type { Verdict } from '@grapevine/shared/routes/verdict.ts';
import { headerIndex } from '../http/header-index.ts';
import type { CacheVerdict } from './cache-verdict.ts';
import type { Caller } from './caller.ts';
import type { Cell } from './cell.ts';
import type { ApiKey, Credential, Proof, WatchedStream } from './credential.ts';

/** The slots of one limit for open requests. */
export interface Slots {
  readonly size: number;
  isHeldBy(context: RequestContext): boolean;
  hasFreeSlot(): boolean;
}

/** What later steps may ask of the limits that have admitted a request. */
interface AdmittingLimits {
  countAsStream(context: RequestContext): boolean;
  readonly reserved: { areKeptFrom(context: RequestContext, taken: number, size: number): boolean };
  readonly slowTransfers: { freeSlot(address: string, slots: Slots): boolean };
}

/** What the steps find out about one request. Each step adds its part. */
export class RequestContext {
  /** The id under which all processes log the request. */
  requestId = '';
  /** Id of the request's trace, if tracing is on. */
  traceId: string | undefined = undefined;
  /** The client's address: the peer's, or the one reported by trusted proxies. IPv4-mapped IPv6 is written as IPv4. */
  address = '';
  /** The scheme that the client used, as far as the gateway or a trusted proxy knows. */
  scheme: 'http' | 'https' = 'http';
  /**
   * Headers for every response to this request, as alternating names in lower case and values. The headers stay in one
   * list until the head is written: Node sends such a list unchanged, whereas headers that are set one by one are
   * checked and copied twice.
   */
  readonly responseHeaders: string[] = [];
  route: Route | undefined = undefined;
  /** The rules for the request; undefined until it has a route that accepts its method. */
  verdict: Verdict | undefined = undefined;
  /** The routes that guard the request, also if a guard has refused the request before there was a verdict. */
  guardNames: readonly string[] | undefined = undefined;
  /**
   * Whether this is a preflight request that the upstream responds to. Browsers send preflight requests without
   * credentials.
   */
  isPreflight = false;
  identity: Caller | undefined = undefined;
  /** `identity`, with the ids under which its credential can be revoked, and the credential's expiry. */
  proof: Proof | undefined = undefined;
  /** The cluster that gets the request, if there are several. */
  cell: Cell | undefined = undefined;
  /** The caller's credential, and the watch that ends a stream when the credential becomes invalid. */
  credential: Credential | undefined = undefined;
  streams: { watch(stream: WatchedStream): () => void } | undefined = undefined;
  /** The API key that proved `identity`, if there was one. */
  apiKey: ApiKey | undefined = undefined;
  /** The `copyHeaders` of forward auth, including headers without a value. Undefined unless a service was asked. */
  copiedHeaders: ReadonlyMap<string, string | string[] | undefined> | undefined = undefined;
  /** The lines of `Set-Cookie` from the services of forward auth. These lines are also among the `responseHeaders`. */
  refreshedCookies: readonly string[] | undefined = undefined;
  /** For a part: the client's request on the composed route. */
  composed: RequestContext | undefined = undefined;
  /** The limits that have admitted the request, and whether they count it as a stream. */
  load: AdmittingLimits | undefined = undefined;
  countsAsStream = false;
  /** Largest body that this request may have. */
  maxBodyBytes = 0;
  /** Bytes of the body that were read for the upstream since its progress was last checked. */
  recentBodyBytes = 0;
  /** The request, once its upload has outlasted the timeout. */
  longUpload: { readonly complete: boolean } | undefined = undefined;
  /** Charges the caller's rate limit with the cost that the upstream reported. */
  chargeCost: ((context: RequestContext, cost: number) => Promise<void>) | undefined = undefined;
  /** `If-None-Match` as the client sent it, with the tags of compressed responses. Set only if a route compresses. */
  originalIfNoneMatch: string | undefined = undefined;
  /** What the cache did for the request, on routes with a cache. */
  cache: CacheVerdict | undefined = undefined;
  /** Called with the upstream's response before the client gets it. */
  readonly onResponse: ((response: { readonly status: number; readonly headers: IncomingHttpHeaders }) => void)[] = [];
  /**
   * Charges the caller's rate limit with bytes that were not announced: the bytes of a streamed body or of a WebSocket.
   * Rejects with `RATE_LIMITED`. Undefined if these bytes are not charged.
   */
  chargeBytes: ((context: RequestContext, bytes: number) => Promise<void> | undefined) | undefined = undefined;
  /** Bytes that were not charged yet, because they are fewer than the bytes that cost one request. */
  unchargedBytes = 0;
  /** The cost that the upstream reported. */
  cost = 0;
  /** Upstream instances that got the request, in order. */
  tried: readonly { readonly url: string }[] = [];
  /** Monotonic times at which the request was forwarded and at which the response began, after any retries. */
  sentMs: number | undefined = undefined;
  responseStartedMs: number | undefined = undefined;
  /** The client's connection, if it asks for a WebSocket. */
  upgrade: Duplex | undefined = undefined;
  /**
   * Whether the gateway has completed the WebSocket handshake to read `connectionParams`. No HTTP response can follow.
   */
  isAccepted = false;
  /** Ends a stream that would not end by itself, as its protocol requires. */
  endStream: (() => void) | undefined = undefined;
  /** Whether the gateway stops, so that a stream ends as soon as it has begun. */
  isStopping = false;
  /**
   * Called once, when the response was sent or its connection has closed. One event listener for all functions costs
   * less than one listener per function.
   */
  readonly onFinished: (() => void)[] = [];
  /** Whether the response was sent or its connection has closed. */
  finished = false;
  /** Status of a call by gRPC, whose HTTP status is always 200. */
  grpcStatus: string | undefined = undefined;
  /** Whether the upstream's 503 only asks the caller to slow down. */
  isBackpressure = false;
  /** Code of the error that the gateway itself returned. */
  errorCode: ErrorCode | undefined = undefined;

  /** Whether a session cookie has proved `identity`. */
  get hasSession(): boolean {
    return this.credential !== undefined && 'session' in this.credential;
  }

  /** Ends the request: the response was sent, or its connection has closed. Only the first call has an effect. */
  finish(): void {
    if (this.finished) return;
    this.finished = true;
    for (const run of this.onFinished) run();
  }

  /**
   * Marks the response as a stream, or the request as a long poll, that `endStream` ends. The caller's credential is
   * checked until the stream has ended.
   */
  beginStream(endStream: WatchedStream['endStream']): void {
    this.endStream = endStream;
    if (this.finished) return;
    if (this.load?.countAsStream(this) === false || this.isStopping) setImmediate(endStream);
    const { credential, identity, streams } = this;
    if (credential === undefined || identity === undefined || streams === undefined) return;
    this.onFinished.push(streams.watch({ credential, identity, endStream }));
  }

  /** Sets a header for the response, replacing an earlier header with this name. `name` is in lower case. */
  setResponseHeader(name: string, value: string): void {
    const at = headerIndex(this.responseHeaders, name);
    if (at === -1) this.responseHeaders.push(name, value);
    else this.responseHeaders[at + 1] = value;
  }

  /** Removes all lines of a header from the response. `name` is in lower case. */
  removeResponseHeader(name: string): void {
    const headers = this.responseHeaders;
    for (let at = headerIndex(headers, name); at !== -1; at = headerIndex(headers, name)) headers.splice(at, 2);
  }
}

/** A request to the gateway, as the steps see it. The steps do not depend on the version of HTTP. */
export interface EdgeRequest {
  readonly context: RequestContext;
  readonly httpVersion: string;
  readonly method: string;
  /** Path and query, as the client sent them. */
  url: string;
  /** By name in lower case. The authority of an HTTP/2 request is its `host`. */
  readonly headers: IncomingHttpHeaders;
  /** Alternating names and values of all header lines. */
  readonly rawHeaders: readonly string[];
  /** The client's connection. Other requests may use it at the same time. */
  readonly socket: Socket;
  readonly body: Readable;
  /** Whether there is a body without an announced length. */
  readonly hasOpenBody: boolean;
  /** Whether the whole request has arrived. */
  readonly complete: boolean;
}

/** The gateway's response to a client, as the steps see it. Has the members of `ServerResponse` that the steps use. */
export interface EdgeResponse {
  readonly statusCode: number;
  readonly headersSent: boolean;
  /** Whether the response was sent completely. */
  readonly writableFinished: boolean;
  /** Whether the response was sent, or its connection has closed. */
  readonly closed: boolean;
  /** Bytes that were written to the client so far, also for earlier responses on the same connection. */
  readonly bytesWritten: number;
  /** Bytes that were written, and wait until the client takes them. */
  readonly writableLength: number;
  /** Whether the connection stays open after the response. HTTP/2 connections do not end with a response. */
  shouldKeepAlive: boolean;
  /** `headers` alternate between names and values. */
  writeInformation(status: number, headers: string[]): unknown;
  /** Throws if HTTP does not allow one of the headers. A list of headers alternates between names and values. */
  writeHead(status: number, headers: string[] | Record<string, string>): EdgeResponse;
  /** Sends the head without waiting for the body. */
  flushHeaders(): void;
  /** Returns false if the client reads more slowly; `drain` follows. */
  write(chunk: Buffer): boolean;
  end(body?: string | Buffer): unknown;
  /** Ends the response. `trailers` alternate between names and values; only clients of HTTP/2 get them. */
  endWithTrailers(trailers: string[]): void;
  /** Breaks off the response. */
  destroy(): unknown;
  on(event: 'close' | 'drain', listener: () => void): unknown;
  once(event: 'close' | 'drain', listener: () => void): unknown;
}

/**
 * Express middleware for one aspect of a request: the step calls `next`, sends a response, or throws the error for the
 * client. A step that has waited calls `next` only if the request is not `finished`: what later steps count would never
 * be released. `pipeline.ts` lists all steps.
 */
export type Step = (
  request: EdgeRequest,
  response: EdgeResponse,
  next: (error?: Error) => void,
) => void | Promise<void>;
