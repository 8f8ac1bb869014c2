import { errorFrom, GrapevineError } from '../client-error.ts';
import { documents } from '../documents/documents.ts';
import type { Draft } from '../message.ts';
import { Coverage } from '../reading/consistency.ts';
import { type Encryption, type Sealing, sealingOf } from '../sealing.ts';
import { ConnectionState } from './connection-state.ts';
import { CookieSession, sessionHeader } from './cookie-session.ts';
import { Credentials, type TokenSource } from './credentials.ts';
import {
  defaultTimeoutMs,
  type Fetch,
  type JsonRequest,
  type RequestOptions,
  sendJson,
  type TransportError,
} from './json-request.ts';
import { briefMs, isBriefAttempt, pause, pauseMs, unlessAborted } from './retry.ts';
import { withTimeLimit } from './time-limit.ts';
import type { User } from './user.ts';
import { checkMs } from './waking.ts';

export const graphqlPath = '/web/graphql';

/**
 * An attempt gets the short timeout `briefMs` only if this many milliseconds are left for retries: enough for the
 * attempt itself, a short upload, and the pause after the attempt.
 */
const briefIfLeftMs = briefMs + 4_000;

/**
 * A long poll that is refused for its token after this time, in milliseconds, was accepted at first: the token has
 * expired during its wait.
 */
const refusedLaterMs = 1_000;

/**
 * A token's `iat` has whole seconds, so revoking a user also covers the tokens that are issued in the rest of that
 * second. The next token is requested after this time, in milliseconds.
 */
const afterRevocationMs = 1_000;

/** Browsers keep up to so many connections to a host. */
const pooledConnections = 6;

/** After these errors, a call may succeed with a new token. */
const refusals: readonly string[] = ['UNAUTHENTICATED', 'REVOKED', 'SIGNED_OUT', 'UNKNOWN_CELL', 'WRONG_CELL'];

export interface ApiOptions {
  /** Address of the gateway, such as `https://grapevine.example.org`. */
  readonly url: string;
  /** Without this option, the client uses the session of the user who has signed in at the gateway. */
  readonly token?: TokenSource;
  /**
   * The claim `sub` that the tokens must have. Without this option, the client belongs to the user of its first token.
   * Set it if the application starts offline, so that what the outbox stores before the first token is sent only as
   * this user.
   */
  readonly subject?: string | undefined;
  /** The claim `iss` that the tokens must have. Set it beside `subject` if users of several issuers share a device. */
  readonly issuer?: string | undefined;
  /**
   * Is called with the error when calls fail and are retried, and with `undefined` as soon as calls succeed again. Use
   * it, for example, to show that the application is offline. An error that is not `retryable` means that the client
   * needs other credentials: it is `SIGNED_OUT` when the user's session has ended, or else the reason why the outbox
   * cannot send.
   */
  readonly onConnection?: (error: GrapevineError | undefined) => void;
  /** Replaces the platform's `fetch`. */
  readonly fetch?: typeof fetch;
  /** Encrypts the bodies of some topics. `encryption` of `grapevine/encryption` returns it. */
  readonly encryption?: Encryption | undefined;
}

export interface Call {
  readonly method: 'GET' | 'POST' | 'PUT' | 'PATCH' | 'DELETE';
  /** Includes the query string. */
  readonly path: string;
  /** Is sent as JSON. A function returns the body for each attempt. */
  readonly body?: unknown;
  /** A function returns the headers for each attempt. */
  readonly headers?: JsonRequest['headers'] | (() => JsonRequest['headers']);
  /**
   * Returns the error that a response contains although its status says success. With `mayRenew`, the error `FORBIDDEN`
   * is not final: the call is sent again with a new token, or if there is no new token, this function gets the same
   * response without `mayRenew`.
   */
  readonly errorIn?: (response: unknown, mayRenew: boolean) => GrapevineError | undefined;
  /** For a publish: the members of `Api.starting` that select one of its topics. Each attempt waits for them. */
  readonly after?: readonly Start[];
}

/** A subscription that has no start position yet. */
export interface Start {
  readonly selects: (draft: Pick<Draft, 'topic'>) => boolean;
  /** Asks for the position. */
  readonly find: () => Promise<unknown>;
}

export interface CallOptions extends RequestOptions {
  /**
   * Retries begin no later than this after the first attempt, in milliseconds. Pass 0 for a call that is not safe to
   * repeat.
   */
  readonly retryForMs: number;
  /** Is called with the error before each pause between two attempts. */
  readonly onRetry?: (error: GrapevineError) => void;
  /** Whether the server waits for news before it responds. */
  readonly isLongPoll?: boolean;
}

/** The transport of all calls: JSON by `fetch` to the gateway, with the client's token and with retries. */
export class Api {
  readonly credentials: Credentials;
  readonly coverage = new Coverage();
  /** The APIs that have responded to this client, as `apiOf` names them. */
  readonly routed = new Set<string | undefined>();
  /**
   * The subscriptions that have no start position yet. A publish waits for the subscriptions that select its topic,
   * which would otherwise start after the message. If such a wait rejects, so does the attempt to publish.
   */
  readonly starting = new Set<Start>();
  readonly connection: ConnectionState;
  /** Undefined for a client with a token. With a session, the user's tag is sent instead of a token. */
  readonly session: CookieSession | undefined;
  /** The gateway's address, without a slash at the end. */
  readonly url: string;
  /** Undefined for a client without encryption. */
  readonly sealing: Sealing | undefined;
  readonly #fetch: Fetch;
  /** One function per retryable request that has no response yet. Calling the function makes the request time out. */
  readonly #unanswered = new Set<() => void>();
  /** Ends the pauses of calls, subscriptions and outboxes that wait for their next attempt. */
  readonly #pauses = new Set<() => void>();
  #isChecking = false;

  constructor(options: ApiOptions) {
    const { url, token = '', onConnection } = options;
    const fetch = (options.fetch ?? globalThis.fetch) as Fetch;
    if (!/^https?:\/\/[^/]/.test(url)) {
      throw new TypeError(
        `Expected the gateway's address as url, such as https://grapevine.example.org. Found: ${url}`,
      );
    }
    this.url = url.replace(/\/+$/, '');
    this.connection = new ConnectionState(onConnection, async () => {
      if (this.#pauses.size === 0) await this.ping({ isBrief: true });
    });
    // `token: undefined` is a mistake, such as a missing environment variable.
    const session =
      'token' in options ? undefined : new CookieSession(this.url, fetch, this.connection, (user) => this.#enter(user));
    this.session = session;
    this.credentials = new Credentials(session ? () => session.tag() : token, options, session !== undefined);
    this.#fetch = fetch;
    this.sealing = sealingOf(options);
  }

  /** Makes the smallest call, once. */
  ping(options: RequestOptions): Promise<unknown> {
    return this.graphql(documents.ping, {}, { ...options, retryForMs: 0 });
  }

  /** The pause before a retry. `reconnect` ends it. */
  pause(ms: number, signal: AbortSignal | undefined): Promise<void> {
    return pause(ms, signal, this.#pauses);
  }

  /**
   * Retries now, and finds out whether the connections that `fetch` keeps open still work. If not, the waiting requests
   * are sent again. `fetch` closes a connection only when a request on it is aborted, so this sends one ping per
   * connection.
   */
  async reconnect(): Promise<void> {
    for (const end of this.#pauses) end();
    const token = this.credentials.ready;
    if (token === undefined || this.#isChecking) return;
    this.#isChecking = true;
    const ping = { method: 'POST', path: graphqlPath, body: { query: documents.ping } } as const;
    const timesOut = (): Promise<boolean> =>
      this.#send(ping, token, { timeoutMs: checkMs, retryForMs: 0 }).then(
        () => false,
        (error: TransportError) => error.failure === 'timeout',
      );
    if (await timesOut()) {
      for (const giveUp of this.#unanswered) giveUp();
      await Promise.all([pause(checkMs), ...Array.from({ length: pooledConnections }, timesOut)]);
      // A retry may have got one of the dead connections before these requests did.
      for (const giveUp of this.#unanswered) giveUp();
    }
    this.#isChecking = false;
  }

  /** Returns the data of a GraphQL query or mutation. Throws `GrapevineError`. */
  async graphql<Data>(
    query: string,
    variables: object,
    options: CallOptions,
    headers: Call['headers'] = {},
  ): Promise<Data> {
    const { data } = ((await this.execute({ query, variables }, options, headers)) ?? {}) as { data?: Data | null };
    if (!data) throw new GrapevineError('UPSTREAM_FAILED', 'The response has no data.');
    return data;
  }

  /**
   * Returns the whole result of a GraphQL request. Its first error is retried or thrown, unless `accepts` returns true
   * for that error.
   */
  execute(
    body: object,
    options: CallOptions,
    headers: Call['headers'] = {},
    accepts?: (error: GrapevineError, result: unknown) => boolean,
  ): Promise<unknown> {
    const errorIn = (result: unknown): GrapevineError | undefined => {
      const report = (result as { errors?: readonly unknown[] } | null)?.errors?.[0];
      const error = report === undefined ? undefined : errorFrom(report, 'The request failed.');
      return error && accepts?.(error, result) ? undefined : error;
    };
    return this.call({ method: 'POST', path: graphqlPath, body, headers, errorIn }, options);
  }

  /** Returns the JSON of the response. Retries what can succeed later, and throws `GrapevineError`. */
  async call(call: Call, options: CallOptions): Promise<unknown> {
    const lastRetryMs = Date.now() + options.retryForMs;
    for (let attempt = 0; ; attempt++) {
      const attemptOptions = this.#optionsOf(attempt, lastRetryMs - Date.now(), options);
      try {
        if (call.after) await unlessAborted(Promise.all(call.after.map(({ find }) => find())), options.signal);
        return await this.#sendAuthorized(call, attemptOptions, this.credentials.isRenewable);
      } catch (error) {
        if (!(error instanceof GrapevineError)) throw error;
        this.#report(error, options);
        const waitMs = pauseMs(attempt, error);
        if (!error.retryable || Date.now() + waitMs > lastRetryMs) throw error;
        options.onRetry?.(error);
        await this.pause(waitMs, options.signal);
      }
    }
  }

  /**
   * The options of one attempt. An attempt gets a short timeout only if a retry can follow; `leftMs` is the time left
   * for retries.
   */
  #optionsOf(attempt: number, leftMs: number, options: CallOptions): CallOptions {
    const isRepeated = options.retryForMs > 0 || 'isBrief' in options || options.isLongPoll;
    return {
      isBrief: isBriefAttempt(attempt) && !options.isLongPoll && leftMs >= briefIfLeftMs,
      unanswered: isRepeated ? this.#unanswered : undefined,
      ...options,
    };
  }

  /** Records what the failure of an attempt says about the credentials and the connection. */
  #report(error: GrapevineError, options: CallOptions): void {
    if (isOutage(error, options)) this.connection.fails(this, error);
    // A session reports its own end.
    if (!this.session && refusals.includes(error.code)) {
      this.credentials.refused();
      this.connection.stillFails(this, error);
    }
  }

  /** Updates the credentials after the session's user has changed. */
  #enter(user: User | undefined): void {
    const { credentials } = this;
    if (user === undefined) credentials.discard(credentials.ready);
    credentials.setGrant(user ? user.tag + user.scopes : '');
  }

  /** Makes one attempt. With `mayRenew`, a request that is refused for its token is sent once more with a new token. */
  async #sendAuthorized(call: Call, options: CallOptions, mayRenew: boolean): Promise<unknown> {
    const { credentials } = this;
    const token = credentials.ready ?? (await this.token(options.signal));
    const sentMs = Date.now();
    let response: unknown;
    try {
      response = await this.#send(call, token, options);
      return this.#checked(call, response, mayRenew);
    } catch (error) {
      if (!(error instanceof GrapevineError)) throw error;
      const hasExpired = options.isLongPoll && credentials.isRenewable && Date.now() - sentMs >= refusedLaterMs;
      if (refusals.includes(error.code) && (mayRenew || hasExpired)) {
        try {
          if (error.code === 'REVOKED') await pause(afterRevocationMs, options.signal);
        } finally {
          // Discard the token even if the call is aborted. Otherwise, calls with short deadlines would keep this token
          // for ever.
          credentials.discard(token);
        }
        return this.#sendAuthorized(call, options, false);
      }
      if (error.code === 'FORBIDDEN' && mayRenew) {
        if (await this.replaceToken(token, options.signal)) return this.#sendAuthorized(call, options, false);
        // There is no other token, so what the response says is final.
        if (response !== undefined) return this.#checked(call, response, false);
      }
      throw error;
    }
  }

  /** The current token. Throws as `Credentials.token` does, and if the application's function takes too long. */
  token(signal: AbortSignal | undefined): Promise<string> {
    return inTime(this.credentials.token(), signal);
  }

  /**
   * Asks the application for a token to replace the token that got `FORBIDDEN`. Returns whether a new token has arrived
   * in time.
   */
  replaceToken(forbidden: string, signal: AbortSignal | undefined): Promise<boolean> {
    return unlessAborted(
      inTime(this.credentials.replace(forbidden)).catch(() => false),
      signal,
    );
  }

  #send({ method, path, body, headers }: Call, token: string, options: CallOptions): Promise<unknown> {
    const request = {
      method,
      url: this.url + path,
      headers: {
        ...(typeof headers === 'function' ? headers() : headers),
        ...(this.session ? { [sessionHeader]: token } : { authorization: `Bearer ${token}` }),
        ...(body !== undefined && { 'content-type': 'application/json' }),
        accept: 'application/json',
      },
      body: JSON.stringify(typeof body === 'function' ? body() : body),
      ...(this.session && { credentials: 'include' as const }),
    };
    return sendJson(this.#fetch, request, { ...options, isRouted: this.routed.has(apiOf(path)) });
  }

  /** Returns a response, or throws the error in it. */
  #checked({ path, errorIn }: Call, response: unknown, mayRenew: boolean): unknown {
    this.routed.add(apiOf(path));
    const error = errorIn?.(response, mayRenew);
    if (!error?.retryable) this.connection.works(this);
    if (error) throw error;
    this.credentials.accepted();
    return response;
  }
}

/** The first segment of a path, by which a proxy usually chooses its route. */
export function apiOf(path: string): string | undefined {
  return path.split('/')[1];
}

/**
 * Whether an error shows that the connection is down. `NOT_YET` does not, and neither does the rate limit of a call
 * without retries, such as a signal: other calls still work then.
 */
function isOutage({ code, retryable }: GrapevineError, options: CallOptions): boolean {
  return retryable && code !== 'NOT_YET' && (code !== 'RATE_LIMITED' || options.retryForMs > 0);
}

/**
 * Limits the wait for the application's token function. A retry waits for the same call of that function, because the
 * function may ask a person to sign in.
 */
function inTime<Result>(waiting: Promise<Result>, signal?: AbortSignal): Promise<Result> {
  const fail = async (): Promise<never> => {
    const message = `The function for new tokens has not returned within ${defaultTimeoutMs / 1_000} s.`;
    throw new GrapevineError('CONNECTION_FAILED', message);
  };
  return withTimeLimit(defaultTimeoutMs, () => unlessAborted(waiting, signal), fail);
}
