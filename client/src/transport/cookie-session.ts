import { GrapevineError } from '../client-error.ts';
import type { ConnectionState } from './connection-state.ts';
import { type Fetch, sendJson } from './json-request.ts';
import { notify } from './notify.ts';
import { isRetryable, pause, pauseMs } from './retry.ts';
import { recall, remember, type User } from './user.ts';
import { whenAwake } from './waking.ts';

/** Makes the gateway accept the cookie. Its value is the `tag` of the user as whom the page means to act, or `any`. */
export const sessionHeader = 'grapevine-session';

/** The gateway responds to these requests by itself, and a page waits for them before it shows anything. */
const timeoutMs = 10_000;

export interface SignInOptions {
  /** The page to come back to; the current page when absent. */
  readonly returnTo?: string;
  /**
   * Makes the provider ask for the password or the account, although it knows the user. `create` opens its
   * registration; `none` returns without showing a page.
   */
  readonly prompt?: 'login' | 'select_account' | 'consent' | 'create' | 'none';
  /**
   * Parameters for the provider, such as `login_hint`. The gateway passes on only the parameters that are listed in
   * `gateway.auth.signIn.pageParameters`.
   */
  readonly parameters?: Readonly<Record<string, string>>;
}

export interface SignOutOptions {
  /** After signing out, navigates to the identity provider, to end the session there too. */
  readonly atProvider?: boolean;
}

/**
 * The session in the gateway's cookie. A client belongs to the first user that it sees: if another user signs in in
 * another tab, the client is signed out, so that no data of the first user is sent or shown as the second user's.
 */
export interface Session {
  /**
   * Who is signed in; undefined if there is no session. While the gateway is unreachable, the result is the last known
   * user.
   *
   * @example
   * const user = await grapevine.session.user();
   * show(user?.claims.name ?? 'Guest');
   */
  user(): Promise<User | undefined>;
  /**
   * Calls `listener` as soon as it is known who is signed in, and whenever that changes. Returns a function that
   * removes the listener.
   *
   * @example
   * const stop = grapevine.session.watch((user) => show(user?.claims.name ?? 'Guest'));
   */
  watch(listener: (user: User | undefined) => void): () => void;
  /**
   * Navigates to the identity provider's sign-in page.
   *
   * @example
   * if ((await grapevine.session.user()) === undefined) grapevine.session.signIn({ returnTo: '/rooms/lobby' });
   */
  signIn(options?: SignInOptions): void;
  /**
   * Ends the session in all tabs, and revokes it. If this throws, `user` tells whether the browser is still signed in.
   * Throws `SIGNED_OUT` if another user has signed in since, whose session stays.
   *
   * @example
   * await grapevine.session.signOut({ atProvider: true });
   */
  signOut(options?: SignOutOptions): Promise<void>;
}

/** A `Session` with the additional methods by which the client ties requests and outboxes to the user. */
export class CookieSession implements Session {
  readonly #url: string;
  readonly #fetch: Fetch;
  readonly #connection: ConnectionState;
  readonly #onChange: (user: User | undefined) => void;
  readonly #listeners = new Set<(user: User | undefined) => void>();
  /** The tag of the first user. */
  #owner: string | undefined;
  /** Undefined until it is known; an error says why there is no user. */
  #state: User | GrapevineError | undefined;
  #loading: Promise<User | GrapevineError> | undefined;

  /** `onChange` is called like the listeners of `watch`, and before them. */
  constructor(url: string, fetch: Fetch, connection: ConnectionState, onChange: (user: User | undefined) => void) {
    this.#onChange = onChange;
    this.#url = url;
    this.#fetch = fetch;
    this.#connection = connection;
  }

  async user(): Promise<User | undefined> {
    try {
      return userIn(await this.#load());
    } catch (error) {
      const last = isRetryable(error) ? (this.#state ?? recall(this.#url)) : undefined;
      if (last === undefined) throw error;
      return userIn(this.#state ?? this.#enter(last));
    }
  }

  watch(listener: (user: User | undefined) => void): () => void {
    const ended = new AbortController();
    this.#listeners.add(listener);
    if (this.#state === undefined) this.#findOut(ended.signal).catch(() => undefined);
    else listener(userIn(this.#state));
    // The user may have signed in or out in another tab.
    whenAwake(() => void this.user().catch(() => undefined), ended.signal);
    return () => {
      ended.abort();
      this.#listeners.delete(listener);
    };
  }

  signIn({ returnTo = location.href, prompt, parameters }: SignInOptions = {}): void {
    const query = new URLSearchParams({
      ...parameters,
      returnTo: new URL(returnTo, location.href).href,
      ...(prompt && { prompt }),
    });
    // Forget the stored user, because a different user may return from the sign-in page.
    remember(this.#url, undefined);
    location.assign(`${this.#url}/auth/login?${query}`);
  }

  async signOut({ atProvider = false }: SignOutOptions = {}): Promise<void> {
    try {
      await this.#send('POST', '/auth/logout', this.#owner);
    } catch (error) {
      await this.#load().catch(() => undefined);
      throw error;
    }
    // An earlier request may still report the user.
    await this.#loading?.catch(() => undefined);
    remember(this.#url, undefined);
    this.#enter(new GrapevineError('SIGNED_OUT', 'The user has signed out.'));
    if (atProvider) location.assign(`${this.#url}/auth/logout/provider`);
  }

  /** Asks the gateway, and returns the tag of the user. Throws `SIGNED_OUT` if there is none. */
  async tag(): Promise<string> {
    const state = await this.#load();
    if (state instanceof GrapevineError) throw state;
    return state.tag;
  }

  /**
   * The tag of the user to whom this client belongs, also after the session has ended; undefined if no user has signed
   * in.
   */
  async owner(): Promise<string | undefined> {
    if (this.#owner === undefined) await this.user();
    return this.#owner;
  }

  async #findOut(signal: AbortSignal): Promise<void> {
    for (let attempt = 0; this.#state === undefined; attempt++) {
      await this.user().catch((error: unknown) => {
        if (error instanceof GrapevineError) this.#connection.fails(this, error);
        return pause(pauseMs(attempt, error), signal);
      });
    }
  }

  #load(): Promise<User | GrapevineError> {
    this.#loading ??= this.#ask()
      .then((found) => {
        remember(this.#url, userIn(found));
        return this.#enter(found);
      })
      .finally(() => {
        this.#loading = undefined;
      });
    return this.#loading;
  }

  async #ask(): Promise<User | GrapevineError> {
    try {
      return (await this.#send('GET', '/auth/user')) as User;
    } catch (error) {
      if (!(error instanceof GrapevineError)) throw error;
      if (error.code === 'SIGNED_OUT') return error;
      if (error.code !== 'NOT_FOUND') throw error;
      throw new GrapevineError(
        'UNAUTHENTICATED',
        `There is no token, and ${this.#url} has no sign-in (gateway.auth.signIn).`,
      );
    }
  }

  /** Stores the user or the error that was found, reports a change, and returns the new state. */
  #enter(found: User | GrapevineError): User | GrapevineError {
    const before = this.#state;
    this.#owner ??= userIn(found)?.tag;
    const isOther = !(found instanceof GrapevineError) && found.tag !== this.#owner;
    const state = isOther ? new GrapevineError('SIGNED_OUT', 'Another user has signed in. Reload the page.') : found;
    if (before !== undefined && JSON.stringify(userIn(before)) === JSON.stringify(userIn(state))) return state;
    this.#state = state;
    this.#onChange(userIn(state));
    if (state instanceof GrapevineError && this.#owner !== undefined) this.#connection.fails(this, state);
    else this.#connection.works(this);
    notify(this.#listeners, userIn(state));
    return state;
  }

  #send(method: string, path: string, tag = 'any'): Promise<unknown> {
    const headers = { [sessionHeader]: tag, accept: 'application/json' };
    const request = { method, url: this.#url + path, headers, credentials: 'include' } as const;
    return sendJson(this.#fetch, request, { timeoutMs, isRouted: this.#state !== undefined });
  }
}

function userIn(state: User | GrapevineError): User | undefined {
  return state instanceof GrapevineError ? undefined : state;
}
