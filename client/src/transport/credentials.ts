import { GrapevineError } from '../client-error.ts';
import { notify } from './notify.ts';
import { claimsOf, type TokenClaims } from './token-claims.ts';

/**
 * A token, or a function that returns a new token. The function is called when the first token is needed, whenever the
 * server no longer accepts the last token, and once for a call that the last token does not permit. All its tokens must
 * be for the same user.
 */
export type TokenSource = string | (() => string | Promise<string>);

/** What tokens consist of. Browsers accept nothing else as the subprotocol of a WebSocket. */
const tokenPattern = /^[\w.~+-]+$/;

/**
 * The most calls of the application's token function to get one token. A call is repeated if `forget` was called
 * meanwhile. The function may itself cause `forget`, which without a limit would be an endless loop.
 */
const maxRequests = 4;

/** The token that a client sends, shared by all its calls. A client belongs to the user of its first JWT. */
export class Credentials {
  readonly #source: TokenSource;
  readonly #listeners = new Set<() => void>();
  #token: string | undefined;
  #issuer: unknown;
  #subject: string | undefined;
  /** Stands for what the client may do: empty once its user has left, and undefined before the first token. */
  #grant: string | undefined;
  #isRefused = false;
  /** A session's tag says nothing about its permissions, so its owner calls `setGrant`. */
  readonly #isSession: boolean;
  /** The call of the application's function that has not returned. At most one such call is pending. */
  #loading: Promise<string> | undefined;
  /** Whether `forget` was called after that call began. */
  #isOutdated = false;

  constructor(source: TokenSource, { subject, issuer }: Omit<TokenClaims, 'grant'> = {}, isSession = false) {
    this.#source = source;
    this.#isSession = isSession;
    this.#subject = subject;
    this.#issuer = issuer;
  }

  /** The claim `sub` of the user to whom the client belongs. Undefined until it is known, and for API keys. */
  get subject(): string | undefined {
    return this.#subject;
  }

  /** The claim `iss` of that user. Undefined in the same cases, and if the tokens have none. */
  get issuer(): unknown {
    return this.#issuer;
  }

  /** Calls `listener` when the client's permissions change. Returns a function that removes the listener. */
  watch(listener: () => void): () => void {
    this.#listeners.add(listener);
    return () => void this.#listeners.delete(listener);
  }

  /** Records what the client may do from now on, and tells the listeners if that has changed. */
  setGrant(grant: string): void {
    const before = this.#grant ?? grant;
    this.#grant = grant;
    if (grant !== before && !(grant && this.#isRefused)) notify(this.#listeners, undefined);
  }

  /**
   * Records that a call has failed for its credentials. Until `accepted`, new tokens are not reported: a listener's
   * read would be refused too, and fetch yet another token.
   */
  refused(): void {
    this.#isRefused = true;
  }

  /** Records that the token works, or that the application has asked for it. */
  accepted(): void {
    if (!this.#isRefused) return;
    this.#isRefused = false;
    notify(this.#listeners, undefined);
  }

  /** Whether the client can get a new token. */
  get isRenewable(): boolean {
    return typeof this.#source === 'function';
  }

  /** The result of `token`, if it need not be waited for. */
  get ready(): string | undefined {
    return this.#token;
  }

  /**
   * Throws `UNAUTHENTICATED` if there is no usable token, and `CONNECTION_FAILED` if the application's function fails.
   */
  async token(): Promise<string> {
    return this.#token ?? this.#next();
  }

  /** Forgets a token that the server no longer accepts, unless another call has replaced it already. */
  discard(refused: string | undefined): void {
    if (this.#token === refused) this.#token = undefined;
  }

  /** Forgets the current token and any token that is being fetched, because another user may have signed in. */
  forget(): void {
    this.#token = undefined;
    this.#isOutdated = true;
  }

  /**
   * Gets a token that is issued after this call. The current token stays in use until then, and also if this method
   * throws. Throws like `token`.
   */
  async renew(): Promise<string> {
    await this.#loading?.catch(() => undefined);
    const token = await this.#next();
    this.accepted();
    return token;
  }

  /**
   * Tries to replace a token that is missing a permission, and returns whether there is a new token. If not, the old
   * token is still good for other calls.
   */
  async replace(forbidden: string): Promise<boolean> {
    if (this.#token === forbidden) await this.#next().catch(() => undefined);
    return this.#token !== forbidden;
  }

  #next(): Promise<string> {
    this.#loading ??= this.#loadCurrent().finally(() => {
      this.#loading = undefined;
    });
    return this.#loading;
  }

  /** Asks again whenever `forget` was called during a request, because its outcome may be the previous user's. */
  async #loadCurrent(): Promise<string> {
    for (let requests = 1; requests <= maxRequests; requests++) {
      try {
        const token = await this.#load();
        if (!this.#isOutdated) return this.#accept(token);
      } catch (error) {
        if (!this.#isOutdated || requests === maxRequests) throw error;
      }
    }
    throw new GrapevineError('CONNECTION_FAILED', 'The store was cleared during every request for a token.');
  }

  #accept(token: string): string {
    const claims = claimsOf(token);
    if (!this.#isOwners(claims)) {
      // The first user has left, so the client stops using their token as well.
      this.#token = undefined;
      this.setGrant('');
      throw new GrapevineError('UNAUTHENTICATED', 'The token is for another user, who needs a client of their own.');
    }
    this.#token = token;
    if (!this.#isSession) this.setGrant(claims.grant);
    return token;
  }

  /** The first token with a subject decides who the owner is. Tokens without a subject cannot be told apart. */
  #isOwners({ subject, issuer }: TokenClaims): boolean {
    if (subject === undefined) return true;
    this.#subject ??= subject;
    if (subject !== this.#subject) return false;
    this.#issuer ??= issuer;
    return issuer === this.#issuer;
  }

  async #load(): Promise<string> {
    this.#isOutdated = false;
    let token: unknown;
    try {
      token = typeof this.#source === 'function' ? await this.#source() : this.#source;
    } catch (error) {
      // Usually the function could not reach the application's server. A `GrapevineError` is thrown as it is, so that
      // the application can end retries.
      if (error instanceof GrapevineError) throw error;
      throw new GrapevineError('CONNECTION_FAILED', `The function for new tokens failed: ${String(error)}`);
    }
    if (typeof token === 'string' && tokenPattern.test(token.trim())) return token.trim();
    if (this.#token === undefined) this.refused();
    throw new GrapevineError(
      'UNAUTHENTICATED',
      token ? `Expected only a token. Found ${kindOf(token)}.` : 'There is no token.',
    );
  }
}

/** Says what came instead of a token. It quotes nothing, because the value may contain a secret. */
function kindOf(value: unknown): string {
  if (typeof value !== 'string') return `a value of type ${typeof value}`;
  if (/^\s*bearer /i.test(value)) return '"Bearer" before it';
  if (/^\s*["[{]/.test(value)) return 'JSON';
  return /^\s*</.test(value) ? 'HTML' : 'invalid characters';
}
