import { identityHeader, timeLeftHeader } from '@grapevine/shared/contracts/headers.ts';
import type { HttpRequestOptions } from '@grapevine/shared/http-client/exchange.ts';
import type { RequestContext } from '../../request/request-context.ts';
import { Attempt, type AttemptedRequest, type AttemptOwner } from './attempt.ts';
import { mustCloseConnection } from './connection-reuse.ts';
import { StreamedBody } from './request-body.ts';
import type { Engine } from './upstream.ts';
import type { UpstreamResponse } from './upstream-response.ts';

/** What ties a request to an instance: the id in its cookie, or its caller. */
export type Affinity = { readonly instanceId: string } | { readonly caller: string };

/** An instance that got the request. */
export interface TriedInstance {
  readonly url: string;
  readonly id: string;
}

export interface ExchangeOptions extends AttemptedRequest {
  readonly client: RequestContext;
  readonly engine: Engine;
  /** The name of the route. */
  readonly route: string;
  /** The caller's principal, or the caller's address if there is no principal. */
  readonly caller: string;
  /** Whether the upstream decides how long the response takes, unlike for a long poll or an upload. */
  readonly isTimed: boolean;
  readonly method: string;
  readonly path: string;
  /** The exchange adds headers of its own. */
  readonly headers: string[];
  /** Returns the caller's identity for the upstream; undefined for an anonymous caller. */
  readonly signIdentity: (() => string) | undefined;
  readonly upgrade: boolean;
  /** Longest time without any data, in milliseconds. */
  readonly idleTimeoutMs: number;
  /** Milliseconds without a response after which a second attempt starts at another instance; never when undefined. */
  readonly hedgeAfterMs: number | undefined;
  /** What ties the request to one instance, if anything does. */
  readonly affinity: Affinity | undefined;
}

/** A client's request to an upstream, with all its attempts. */
export class Exchange {
  readonly options: ExchangeOptions;
  readonly engine: Engine;
  /** Instances that got the request, in order. */
  readonly tried: TriedInstance[] = [];
  readonly #headers: string[];
  readonly #request: HttpRequestOptions;
  readonly #attempts: Attempt[] = [];
  #cancelled = false;

  constructor(options: ExchangeOptions) {
    const { method, path, body, upgrade } = options;
    const closesConnection = mustCloseConnection(method, options.headers, body);
    this.options = { ...options, closesConnection };
    // HTTP/2 has no upgrades.
    this.engine = upgrade && options.engine === 'http2' ? 'proxy' : options.engine;
    this.#headers = options.headers;
    if (options.signIdentity !== undefined) this.#headers.push(identityHeader, '');
    this.#headers.push(timeLeftHeader, '');
    this.#request = { method, path, headers: this.#headers, body, upgrade, closesConnection };
  }

  /** Whether the client no longer waits for a response. */
  get cancelled(): boolean {
    return this.#cancelled;
  }

  /**
   * Returns the request for an attempt that starts now, with a header that tells the instance how much time is left.
   * The identity is signed now, because the identity of an earlier attempt may have expired. The result is valid only
   * until the next attempt.
   */
  requestAt(nowMs: number): HttpRequestOptions {
    const { signIdentity } = this.options;
    if (signIdentity !== undefined) this.#headers[this.#headers.length - 3] = signIdentity();
    this.#headers[this.#headers.length - 1] = String(Math.max(1, Math.floor(this.options.deadlineMs - nowMs)));
    return this.#request;
  }

  /** Starts an attempt at an instance. */
  startAttempt(instance: TriedInstance & AttemptOwner, nowMs: number, onWaiting: () => void): Attempt {
    const { idleTimeoutMs, deadlineMs } = this.options;
    const attempt = new Attempt(instance, this.options, idleTimeoutMs, deadlineMs - nowMs, onWaiting);
    this.tried.push(instance);
    this.#attempts.push(attempt);
    if (this.#cancelled) attempt.cancel();
    return attempt;
  }

  /** Returns the instance that has sent a response. That need not be the last instance that was tried. */
  senderOf(response: UpstreamResponse): TriedInstance | undefined {
    return this.tried[this.#attempts.findIndex(({ settledResponse }) => settledResponse === response)];
  }

  /** Cancels all attempts except the attempt with this response. */
  cancelOthers(response: UpstreamResponse): void {
    for (const attempt of this.#attempts) if (attempt.settledResponse !== response) attempt.cancel();
  }

  /**
   * Cancels all attempts, because the client has its response or has disconnected. Discards the rest of the request's
   * body.
   */
  cancel(): void {
    this.#cancelled = true;
    for (const attempt of this.#attempts) attempt.cancel();
    if (this.options.body instanceof StreamedBody) this.options.body.destroy();
  }
}
