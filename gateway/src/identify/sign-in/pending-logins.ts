import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { z } from 'zod';
import type { EdgeRequest } from '../../request/request-context.ts';
import type { Cookies } from './cookies.ts';
import { seal, unseal } from './seal.ts';

const loginSchema = z.object({
  state: z.string(),
  nonce: z.string(),
  codeVerifier: z.string(),
  returnTo: z.string(),
  /** Whether the provider was told to show no page. */
  isSilent: z.boolean().optional(),
  expiresMs: z.number(),
});
export type PendingLogin = Omit<z.output<typeof loginSchema>, 'expiresMs'>;
type ReturnedLogin = PendingLogin & { readonly isFirstReturn: boolean };

/** The time that a user may spend at the provider: enough to reset a password or to enrol a second factor. */
const loginSeconds = 30 * 60;
/**
 * Limit for the total length of the cookies of earlier sign-ins: enough for about ten. A browser sends these cookies
 * with every request, whose headers may have 16 KiB.
 */
const maxEarlierLength = 4_096;
/**
 * Limit for the sign-ins that are known to have returned, at about 100 bytes each. It is enough for 55 sign-ins per
 * second and process.
 */
const maxReturned = 100_000;
const namePattern = /^login-[\w-]+$/;

/**
 * Sign-ins whose browser is at the provider. Each sign-in has a separate cookie, so that several tabs can sign in at
 * once, and return to any gateway.
 */
export class PendingLogins {
  readonly #cookies: Cookies;
  readonly #keys: IdentityKeys;
  readonly #clock: Clock;
  /**
   * The expiry times of the sign-ins that have returned to this process, by their `state`, in the order of their
   * return.
   */
  readonly #returned = new Map<string, number>();

  constructor(cookies: Cookies, keys: IdentityKeys, clock: Clock) {
    this.#cookies = cookies;
    this.#keys = keys;
    this.#clock = clock;
  }

  /** Gives the browser a cookie for `login`, and removes the oldest cookies beyond the limit. */
  async add({ headers, context }: EdgeRequest, login: PendingLogin): Promise<void> {
    let length = 0;
    for (const [name, value] of [...this.#cookies.read(headers.cookie)].reverse()) {
      if (!namePattern.test(name)) continue;
      length += this.#cookies.lengthOf(name, value);
      if (length > maxEarlierLength) context.responseHeaders.push(...this.#cookies.remove(name));
    }
    const sealed = await seal({ ...login, expiresMs: this.#clock.wallMs() + loginSeconds * 1_000 }, this.#keys);
    context.responseHeaders.push(...this.#cookies.set(nameOf(login.state), sealed, loginSeconds));
  }

  /**
   * Returns the sign-in that this browser began with `state`, and removes its cookie. Returns undefined if there is no
   * such sign-in. A client can keep the cookie and return again; `isFirstReturn` is false if the client may have done
   * so.
   */
  async take({ headers, context }: EdgeRequest, state: string): Promise<ReturnedLogin | undefined> {
    const sealed = this.#cookies.read(headers.cookie).get(nameOf(state));
    const login = sealed === undefined ? undefined : (await unseal(sealed, loginSchema, this.#keys))?.content;
    if (login?.state !== state || login.expiresMs <= this.#clock.wallMs()) return undefined;
    context.responseHeaders.push(...this.#cookies.remove(nameOf(state)));
    for (const [earlier, expiresMs] of this.#returned) {
      if (expiresMs > this.#clock.wallMs()) break;
      this.#returned.delete(earlier);
    }
    const isFirstReturn = !this.#returned.has(state) && this.#returned.size < maxReturned;
    if (isFirstReturn) this.#returned.set(state, login.expiresMs);
    return { ...login, isFirstReturn };
  }
}

export function noPendingLogin(): GrapevineError {
  return new GrapevineError(
    'SIGN_IN_FAILED',
    `This browser has no open sign-in with this state. It was completed already, took more than ${loginSeconds / 60} minutes, began elsewhere, or cookies are blocked.`,
  );
}

function nameOf(state: string): string {
  return `login-${state.slice(0, 12)}`;
}
