import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import { z } from 'zod';
import type { EdgeRequest } from '../../request/request-context.ts';
import { Cookies, maxCookieLength } from './cookies.ts';
import { seal, unseal } from './seal.ts';

const cookieName = 'session-hint';
const hintSchema = z.object({ idToken: z.string() });
/** Time for a page to go to the provider after it has signed out. */
const leavingSeconds = 5 * 60;

/**
 * Keeps the ID token of a sign-in, which providers want as `id_token_hint` to end their own session. The token has a
 * separate sealed cookie, which browsers send only when they sign out.
 */
export class LogoutHints {
  readonly #cookies: Cookies;
  readonly #keys: IdentityKeys;

  constructor(publicUrl: string, keys: IdentityKeys) {
    this.#cookies = new Cookies(publicUrl, '/auth/logout');
    this.#keys = keys;
  }

  /** Returns false if the token does not fit into a cookie; the cookie of an earlier user is then removed. */
  async keep({ context }: EdgeRequest, idToken: string, seconds: number): Promise<boolean> {
    const sealed = await seal({ idToken }, this.#keys);
    const fits = this.#cookies.lengthOf(cookieName, sealed) <= maxCookieLength;
    context.responseHeaders.push(
      ...(fits ? this.#cookies.set(cookieName, sealed, seconds) : this.#cookies.remove(cookieName)),
    );
    return fits;
  }

  /** Lets the cookie expire soon. */
  async shorten(request: EdgeRequest): Promise<void> {
    const idToken = await this.read(request);
    if (idToken !== undefined) await this.keep(request, idToken, leavingSeconds);
  }

  async read({ headers }: EdgeRequest): Promise<string | undefined> {
    const sealed = this.#cookies.read(headers.cookie).get(cookieName);
    return sealed === undefined ? undefined : (await unseal(sealed, hintSchema, this.#keys))?.content.idToken;
  }

  remove({ context }: EdgeRequest): void {
    context.responseHeaders.push(...this.#cookies.remove(cookieName));
  }
}
