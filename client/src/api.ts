import { type ErrorCode, errorFrom, GrapevineError } from './client-error.ts';
import { ConnectionState } from './connection-state.ts';
import { Coverage } from './consistency.ts';
import { Credentials, type TokenSource } from './credentials.ts';
import { pause, pauseMs, reasonOf, unlessAborted } from './retry.ts';
import { type Post, ServiceApi, type ServiceCall } from './service-api.ts';

/** Longest wait for one response, in milliseconds: above the gateway's own limit, so that its reason is seen. */
const responseMs = 35_000;

/** A long poll that is refused for its token after this time, in milliseconds, was accepted at first: the token has expired during its wait. */
const refusedLaterMs = 1_000;

export interface ApiOptions {
  /** Address of the gateway, such as `https://grapevine.example.org`. */
  readonly url: string;
  readonly token: TokenSource;
  /**
   * Is called when calls fail and are retried, with the error, and without one as soon as they succeed again: for example to
   * show that the application is offline.
   */
  readonly onConnection?: (error: GrapevineError | undefined) => void;
  /** Replaces the platform's `fetch`. */
  readonly fetch?: typeof fetch;
}

export interface CallOptions {
  /** Ends the call and its retries. */
  readonly signal?: AbortSignal | undefined;
  /** Retries begin no later than this after the first attempt, in milliseconds. */
  readonly retryForMs: number;
  /** Is called with the error before each pause between two attempts. */
  readonly onRetry?: (error: GrapevineError) => void;
  /** Whether the server waits for news before it responds. */
  readonly isLongPoll?: boolean;
  /** Whether a response that has begun is received completely in spite of `signal`. */
  readonly finishesResponse?: boolean;
}

type Ending = Omit<CallOptions, 'retryForMs' | 'onRetry'>;

/** Sends JSON to the gateway's APIs, and retries what can succeed later. Only for calls that are safe to repeat. */
export class Api {
  readonly credentials: Credentials;
  readonly coverage = new Coverage();
  readonly connection: ConnectionState;
  /** Undefined if the platform or the application's options do not allow it. */
  readonly services: ServiceApi | undefined;
  readonly #base: string;
  readonly #fetch: typeof fetch;

  /** `ownTransport`: the application has replaced a part of the platform, and all requests have to use it. */
  constructor({ url, token, onConnection, fetch = globalThis.fetch }: ApiOptions, ownTransport: boolean) {
    if (!/^https?:\/\/[^/]/.test(url)) {
      throw new TypeError(
        `Expected the gateway's address as url, such as https://grapevine.example.org. Found: ${url}`,
      );
    }
    this.#base = url.replace(/\/+$/, '');
    this.credentials = new Credentials(token);
    this.connection = new ConnectionState(onConnection);
    this.#fetch = fetch;
    if (!ownTransport) {
      this.services = ServiceApi.forPlatform(this.#base, (path, body, signal, post) =>
        this.#sendAuthorized(path, body, { signal }, post),
      );
    }
  }

  /** The gateway's address for WebSockets. */
  get socketUrl(): string {
    return `${this.#base.replace(/^http/, 'ws')}/web/graphql`;
  }

  /** The data of a GraphQL operation. `call` is the same operation of the API for services, which is preferred. Throws `GrapevineError`. */
  async graphql<Data>(
    query: string,
    variables: object,
    options: CallOptions,
    call?: ServiceCall<Data> | undefined,
  ): Promise<Data> {
    const body = JSON.stringify({ query, variables });
    const viaGraphql = (): Promise<unknown> => this.#sendAuthorized('/web/graphql', body, options);
    const { services } = this;
    const send =
      services === undefined || call === undefined ? viaGraphql : () => services.call(call, options.signal, viaGraphql);
    const { data, errors } = (await this.#retry(send, options)) as {
      data?: Data | null;
      errors?: readonly unknown[];
    };
    if (errors !== undefined && errors.length > 0) throw errorFrom(errors[0], 'The request failed.');
    if (data === undefined || data === null) throw new GrapevineError('UPSTREAM_FAILED', 'The response has no data.');
    return data;
  }

  /** The response to a POST of JSON. Throws `GrapevineError`. */
  async post(path: string, body: object, options: CallOptions): Promise<unknown> {
    const text = JSON.stringify(body);
    return this.#retry(() => this.#sendAuthorized(path, text, options), options);
  }

  async #retry(send: () => Promise<unknown>, { signal, retryForMs, onRetry }: CallOptions): Promise<unknown> {
    const lastRetryMs = Date.now() + retryForMs;
    for (let attempt = 0; ; attempt++) {
      try {
        const result = await send();
        this.connection.works(this);
        return result;
      } catch (error) {
        if (!(error instanceof GrapevineError && error.retryable)) throw error;
        // Such a read only waits for its messages, while other calls work.
        if (error.code !== 'NOT_YET') this.connection.fails(this, error);
        const waitMs = pauseMs(attempt, error);
        if (Date.now() + waitMs > lastRetryMs) throw error;
        onRetry?.(error);
        await pause(waitMs, signal);
      }
    }
  }

  /** Sends a request that the server refused for its token once more if there is a new token. */
  async #sendAuthorized(
    path: string,
    body: string,
    ending: Ending,
    post: Post = (path, request) =>
      this.#fetch.call(undefined, `${this.#base}${path}`, { method: 'POST', ...request } as RequestInit),
  ): Promise<unknown> {
    for (let isRenewed = false; ; isRenewed = true) {
      const token = this.credentials.ready ?? (await inTime(this.credentials.token(), ending.signal));
      const sentMs = Date.now();
      try {
        return await this.#send(path, body, token, ending, post);
      } catch (error) {
        const isRefused = error instanceof GrapevineError && ['UNAUTHENTICATED', 'REVOKED'].includes(error.code);
        const hasExpired = ending.isLongPoll === true && Date.now() - sentMs >= refusedLaterMs;
        if (!isRefused || (isRenewed && !hasExpired)) throw error;
        if (!(await inTime(this.credentials.replace(token), ending.signal))) throw error;
      }
    }
  }

  async #send(
    path: string,
    body: string,
    token: string,
    { signal, finishesResponse = false }: Ending,
    post: Post,
  ): Promise<unknown> {
    throwIfAborted(signal);
    const controller = new AbortController();
    const abort = (): void => controller.abort();
    signal?.addEventListener('abort', abort);
    const timer = setTimeout(abort, responseMs);
    try {
      const headers = {
        authorization: `Bearer ${token}`,
        'content-type': 'application/json',
        accept: 'application/json',
      };
      const response = await post(path, { headers, body, signal: controller.signal });
      if (finishesResponse) signal?.removeEventListener('abort', abort);
      const result: unknown = await response.json().catch(() => undefined);
      const [error] = (result as { errors?: readonly unknown[] } | undefined)?.errors ?? [];
      if (response.ok && result !== undefined && !isRetryableError(error)) return result;
      const description = `${this.#base}${path} responded with status ${response.status}${result === undefined ? ' and without JSON' : ''}.`;
      throw withRetryAfter(errorFrom(error ?? result, description, codeOf(response.status)), response);
    } catch (error) {
      throwIfAborted(signal);
      if (error instanceof GrapevineError) throw error;
      const why = controller.signal.aborted ? ` within ${responseMs / 1_000} s.` : `: ${descriptionOf(error)}`;
      throw new GrapevineError('CONNECTION_FAILED', `No response from ${this.#base}${why}`);
    } finally {
      clearTimeout(timer);
      signal?.removeEventListener('abort', abort);
    }
  }
}

/** Limits the wait for the application's function for tokens. A retry waits for the same call of it, because it may ask a person to sign in. */
async function inTime<Result>(waiting: Promise<Result>, signal: AbortSignal | undefined): Promise<Result> {
  let timer: ReturnType<typeof setTimeout> | undefined;
  const late = new Promise<never>((_resolve, reject) => {
    const message = `The function for new tokens has not returned within ${responseMs / 1_000} s.`;
    timer = setTimeout(() => reject(new GrapevineError('CONNECTION_FAILED', message)), responseMs);
  });
  try {
    return await unlessAborted(Promise.race([waiting, late]), signal);
  } finally {
    clearTimeout(timer);
  }
}

/** Node has the reason in the cause. */
function descriptionOf(error: unknown): string {
  if (!(error instanceof Error)) return String(error);
  return error.cause instanceof Error ? `${error.message}: ${error.cause.message}` : error.message;
}

function throwIfAborted(signal: AbortSignal | undefined): void {
  if (signal?.aborted === true) throw reasonOf(signal);
}

/** GraphQL errors arrive with status 200. */
function isRetryableError(error: unknown): boolean {
  return error !== undefined && errorFrom(error, '').retryable;
}

/** The code for a response without one: not from the gateway, but from something in front of it or at a wrong address. */
function codeOf(status: number): ErrorCode {
  if (status === 404) return 'NOT_FOUND';
  return status >= 400 && status < 500 && status !== 408 && status !== 429 ? 'BAD_REQUEST' : 'UPSTREAM_FAILED';
}

function withRetryAfter(error: GrapevineError, response: Response): GrapevineError {
  const seconds = Number.parseInt(response.headers.get('retry-after') ?? '', 10);
  if (error.retryAfterSeconds !== undefined || Number.isNaN(seconds)) return error;
  return new GrapevineError(error.code, error.message, seconds);
}
