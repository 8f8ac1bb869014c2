import { GrapevineError } from '../client-error.ts';

/**
 * A token, or a function that returns a new one. The function is called when the first token is needed, and whenever the
 * server no longer accepts the last one.
 */
export type TokenSource = string | (() => string | Promise<string>);

/** What tokens consist of. Browsers accept nothing else as the subprotocol of a WebSocket. */
const tokenPattern = /^[\w.~+-]+$/;

/** The token that a client sends, shared by all its calls. */
export class Credentials {
  readonly #source: TokenSource;
  #current: Promise<string> | undefined;
  #ready: string | undefined;

  constructor(source: TokenSource) {
    this.#source = source;
  }

  /** The result of `token`, if it need not be waited for. */
  get ready(): string | undefined {
    return this.#ready;
  }

  /** Throws `UNAUTHENTICATED` if there is no usable token, and `CONNECTION_FAILED` if the application's function fails. */
  token(): Promise<string> {
    if (this.#current !== undefined) return this.#current;
    const loading = this.#load();
    loading.then(
      (token) => {
        this.#ready = token;
      },
      () => this.#forget(loading),
    );
    this.#current = loading;
    return loading;
  }

  /** Forgets a token that the server refused. Returns whether there can be another one. */
  async replace(refused: string): Promise<boolean> {
    const current = this.#current;
    if (current !== undefined && (await current.catch(() => refused)) === refused) this.#forget(current);
    return typeof this.#source === 'function';
  }

  /** Other calls may have replaced it meanwhile. */
  #forget(token: Promise<string>): void {
    if (this.#current !== token) return;
    this.#current = undefined;
    this.#ready = undefined;
  }

  async #load(): Promise<string> {
    let token: unknown;
    try {
      token = typeof this.#source === 'function' ? await this.#source() : this.#source;
    } catch (error) {
      // Usually it could not reach its own server. An error of ours is thrown as it is, so that the application can end retries.
      if (error instanceof GrapevineError) throw error;
      throw new GrapevineError('CONNECTION_FAILED', `The function for new tokens failed: ${String(error)}`);
    }
    if (typeof token === 'string' && tokenPattern.test(token.trim())) return token.trim();
    throw new GrapevineError(
      'UNAUTHENTICATED',
      token === undefined || token === '' ? 'There is no token.' : 'The token contains characters that no token has.',
    );
  }
}
