import { hash, randomUUID } from 'node:crypto';
import type { SignInConfig } from '@grapevine/shared/config/gateway/sign-in-schema.ts';
import { grantedScopeSchema } from '@grapevine/shared/contracts/scopes.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { IdentityKeys } from '@grapevine/shared/identity/identity-keys.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';
import type { Logger } from 'pino';
import { z } from 'zod';
import type { Caller } from '../../request/caller.ts';
import { proofOfSession, type Session } from '../../request/credential.ts';
import { claimAt } from '../claims.ts';
import type { Credentials } from '../credentials.ts';
import { rejectRevoked } from '../revocations/revocations.ts';
import { type Cookies, maxCookieLength } from './cookies.ts';
import { seal, unseal } from './seal.ts';

const cookieName = 'session';

const contentSchema = z.object({
  tokenId: z.string(),
  issuer: z.string(),
  issuedAtMs: z.number(),
  expiresMs: z.number(),
  tenant: z.string().optional(),
  identity: z.object({
    subject: z.string(),
    scopes: z.array(grantedScopeSchema).readonly(),
    ownScopes: z.array(z.string()).readonly(),
    claims: z.record(z.string(), z.unknown()),
    cell: z.string().optional(),
  }),
});
type Content = z.output<typeof contentSchema>;

export interface SessionsOptions {
  readonly config: SignInConfig;
  readonly cookies: Cookies;
  readonly keys: IdentityKeys;
  readonly credentials: Pick<Credentials, 'revocations' | 'cells'>;
  /** Size of the cache of opened cookies; 0 turns it off. */
  readonly cacheEntries: number;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Sessions are stored only in their cookies, so every gateway with the keys can read every session. */
export class Sessions {
  readonly #options: SessionsOptions;
  /** Sessions that were decrypted before. The key is the hash of the cookie, because the cookie may have 4 KiB. */
  readonly #opened: LRUCache<string, Session> | undefined;

  constructor(options: SessionsOptions) {
    this.#options = options;
    this.#opened = options.cacheEntries === 0 ? undefined : new LRUCache({ max: options.cacheEntries });
  }

  /**
   * Returns the header that begins a session, under `tokenId` if the session continues an earlier session. Throws
   * `REVOKED` for a banned principal, and `SIGN_IN_FAILED` if the cookie is too large even without claims.
   */
  async begin(
    caller: Caller,
    tenant: string | undefined,
    tokenId = `session:${randomUUID()}`,
  ): Promise<readonly [string, string]> {
    const { config, cookies, keys, credentials, clock, logger } = this.#options;
    const { subject, scopes, ownScopes = [], cell } = caller;
    const issuedAtMs = clock.wallMs();
    rejectRevoked(credentials.revocations, { subject, issuedAtMs, cell });
    const expiresMs = issuedAtMs + config.sessionSeconds * 1_000;
    const kept = config.keepClaims
      .map((name) => [name, claimAt(caller.claims, name)] as const)
      .filter(([, value]) => value !== undefined)
      .sort(([, a], [, b]) => JSON.stringify(a).length - JSON.stringify(b).length);
    for (;;) {
      const identity = { subject, scopes, ownScopes, claims: Object.fromEntries(kept), cell };
      const content: Content = { tokenId, issuer: config.issuer, issuedAtMs, expiresMs, tenant, identity };
      const sealed = await seal(content, keys);
      const length = cookies.lengthOf(cookieName, sealed);
      if (length <= maxCookieLength) return cookies.set(cookieName, sealed, config.sessionSeconds);
      const [claim] = kept.pop() ?? [];
      if (claim === undefined) {
        throw new GrapevineError(
          'SIGN_IN_FAILED',
          `The session needs a cookie of ${length} bytes, and browsers keep at most ${maxCookieLength}. The account has too many scopes.`,
        );
      }
      logger.warn({ subject, claim }, 'left a claim out of a session, because its cookie was too large');
    }
  }

  /** Returns the header that removes the cookie. */
  removal(): readonly [string, string] {
    return this.#options.cookies.remove(cookieName);
  }

  /** Returns the sealed session in a `Cookie` header. */
  cookieIn(header: string | undefined): string | undefined {
    return this.#options.cookies.read(header).get(cookieName);
  }

  /**
   * Returns the session in a cookie, without checking whether the session has ended. Throws `SIGNED_OUT` if there is no
   * readable cookie. `limit` runs the decryption of a cookie that is not cached.
   */
  async open(
    cookie: string | undefined,
    limit = (_cookie: string, decrypt: () => Promise<Session>) => decrypt(),
  ): Promise<Session> {
    if (cookie === undefined) throw signedOut('There is no session, or it has expired.');
    const cacheKey = hash('sha256', cookie, 'base64');
    return this.#opened?.get(cacheKey) ?? limit(cookie, () => this.#decrypt(cookie, cacheKey));
  }

  async #decrypt(cookie: string, cacheKey: string): Promise<Session> {
    const unsealed = await unseal(cookie, contentSchema, this.#options.keys);
    if (unsealed === undefined) throw unreadable();
    const { content, key } = unsealed;
    this.#requireSameConfiguration(content);
    const { subject, cell } = content.identity;
    const tag = hash('sha256', cell === undefined ? subject : `${cell}/${subject}`, 'base64url').slice(0, 22);
    const session = { ...content, key, tag };
    this.#opened?.set(cacheKey, session);
    return session;
  }

  #requireSameConfiguration({ issuer, tenant, identity: { cell } }: Content | Session): void {
    if (issuer !== this.#options.config.issuer) throw unreadable();
    const { cells } = this.#options.credentials;
    if (cell === undefined ? cells !== undefined : cells?.has(cell, tenant) !== true) {
      throw signedOut('The cells of the gateway have changed.');
    }
  }

  /** Returns `session` if it is valid now. Throws `SIGNED_OUT`, or `UNAVAILABLE` while the revocations are unknown. */
  check(session: Session): Session {
    const { keys, credentials, clock } = this.#options;
    if (clock.wallMs() >= session.expiresMs) throw signedOut('The session has expired.');
    if (!keys.verifying.some((key) => Buffer.compare(key, session.key) === 0)) throw unreadable();
    // The session of a stream may have been opened under an earlier configuration.
    this.#requireSameConfiguration(session);
    try {
      rejectRevoked(credentials.revocations, proofOfSession(session).revocable);
    } catch (error) {
      const isRevoked = error instanceof GrapevineError && error.code === 'REVOKED';
      throw isRevoked ? signedOut('The user has signed out, or the session was revoked.') : error;
    }
    return session;
  }
}

export function signedOut(reason: string): GrapevineError {
  return new GrapevineError('SIGNED_OUT', `${reason} Sign in at /auth/login.`);
}

function unreadable(): GrapevineError {
  return signedOut('The session cookie is invalid, or its key was removed.');
}
