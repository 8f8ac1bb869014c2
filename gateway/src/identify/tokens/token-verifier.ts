import { hash } from 'node:crypto';
import type { GatewayConfig } from '@grapevine/shared/config/schema.ts';
import { latestMs } from '@grapevine/shared/contracts/edge/revocation.ts';
import { tokenDigest } from '@grapevine/shared/identity/token-digest.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { LRUCache } from 'lru-cache';
import type { Proof } from '../../request/credential.ts';
import { callerOf, tokenIdOf } from '../claims.ts';
import type { Credentials } from '../credentials.ts';
import { rejectRevoked } from '../revocations/revocations.ts';
import { invalidToken } from './invalid-token.ts';
import { type Issuer, issuersOf, mainIssuerOf } from './issuers.ts';
import { claimedIssuer, signedClaims } from './signed-claims.ts';
import type { TokenKeys } from './token-keys.ts';

/** A verified token. Its expiry includes the clock skew. */
export interface VerifiedToken extends Proof {
  /** The keys of the token's issuer, and the version of these keys when the check of the token began. */
  readonly keys: TokenKeys;
  readonly keysVersion: number;
}

/**
 * Longest token that is accepted. Grapevine's own tokens have about 400 characters; tokens that list a user's groups
 * have several thousand. This limit leaves 4 KiB of the 16 KiB for all headers of a request.
 */
const maxTokenLength = 12_288;
/**
 * Longer tokens are cached under their hash, so that the cache does not keep a long token in addition to its claims.
 */
const maxCacheKeyLength = 1_024;
/** The cache keeps the claims of a token, so a long token counts as several entries. */
const charactersPerEntry = 2_048;

/**
 * RFC 6750 section 2.1. Some decoders ignore other characters, so that one token could be spelled in any number of
 * ways.
 */
const tokenPattern = /^[\w.~+/-]+=*$/;

type TokenCredentials = Pick<Credentials, 'tokenKeys' | 'issuerKeys' | 'revocations' | 'cells'>;

/**
 * Verifies bearer tokens (JWT, RFC 7519), each with the keys and rules of the issuer that it names. Valid tokens are
 * cached until they expire, are revoked or the keys change, so that a caller's next request needs a lookup instead of a
 * signature check. Invalid tokens are not cached, because clients can invent any number of them.
 */
export class TokenVerifier {
  readonly #credentials: TokenCredentials;
  readonly #rules: GatewayConfig['auth'];
  readonly #mainIssuer: Issuer;
  readonly #issuers: ReadonlyMap<string, Issuer>;
  readonly #clock: Clock;
  /** Absent if the cache is turned off. */
  readonly #verified: LRUCache<string, VerifiedToken> | undefined;

  constructor(credentials: TokenCredentials, rules: GatewayConfig['auth'], clock: Clock) {
    this.#credentials = credentials;
    this.#rules = rules;
    this.#mainIssuer = mainIssuerOf(rules);
    this.#issuers = issuersOf(rules);
    this.#clock = clock;
    this.#verified =
      rules.cacheEntries === 0 ? undefined : new LRUCache({ max: rules.cacheEntries, maxSize: rules.cacheEntries });
  }

  /** Returns a token that was verified before and is still valid. */
  lookUp(token: string): VerifiedToken | undefined {
    const known = this.#verified?.get(cacheKeyOf(token));
    return known !== undefined && this.isStillValid(known) ? known : undefined;
  }

  /** Throws `UNAUTHENTICATED` saying what is wrong with the token, `UNKNOWN_CELL` or `REVOKED`. */
  async verify(token: string): Promise<VerifiedToken> {
    const known = this.lookUp(token);
    if (known !== undefined) return known;
    const fresh = await this.#check(token);
    const size = Math.min(Math.ceil(token.length / charactersPerEntry), this.#rules.cacheEntries);
    this.#verified?.set(cacheKeyOf(token), fresh, { size });
    return fresh;
  }

  /**
   * False after any change of the keys, because the key that was used may be gone. Fetching a new key is such a change
   * too.
   */
  isStillValid({ revocable, expiresMs, keys, keysVersion }: VerifiedToken): boolean {
    const { revocations } = this.#credentials;
    if (keysVersion !== keys.version || this.#clock.wallMs() >= expiresMs) return false;
    return !revocations.covers(revocable) && revocations.isIncomplete?.(revocable) !== true;
  }

  async #check(token: string): Promise<VerifiedToken> {
    if (token.length > maxTokenLength) throw invalidToken(`it has ${token.length} characters, expected at most 12,288`);
    if (!tokenPattern.test(token)) throw invalidToken('it contains characters that are not allowed in tokens');
    const issuer = this.#issuerOf(token);
    const keys = this.#keysOf(issuer);
    const keysVersion = keys.version;
    const { clockSkewSeconds } = this.#rules;
    const claims = await signedClaims(token, issuer, keys, {
      clockTolerance: clockSkewSeconds,
      currentDate: new Date(this.#clock.wallMs()),
      requiredClaims: ['exp'],
    });
    const tokenId = tokenIdOf(claims, issuer);
    const cell = this.#credentials.cells?.ofClaims(claims, issuer.name);
    const identity = callerOf(claims, issuer, cell);
    const { exp = Number.NaN, iat } = claims;
    if (!Number.isFinite(exp)) throw invalidToken('its exp must be a finite number');
    // An `iat` after the year 9999 is ignored, because no revocation could cover it. An example is an `iat` that was
    // written in milliseconds.
    const issuedAtMs = iat === undefined || iat * 1_000 > latestMs ? undefined : iat * 1_000;
    const revocable = { subject: identity.subject, tokenId, tokenDigest: tokenDigest(token), issuedAtMs, cell };
    rejectRevoked(this.#credentials.revocations, revocable);
    return { identity, revocable, expiresMs: (exp + clockSkewSeconds) * 1_000, keys, keysVersion };
  }

  /** Tokens of unknown issuers go to the main issuer, whose checks reject them. */
  #issuerOf(token: string): Issuer {
    return this.#issuers.get(claimedIssuer(token) ?? '') ?? this.#mainIssuer;
  }

  #keysOf({ name }: Issuer): TokenKeys {
    const keys = name === undefined ? this.#credentials.tokenKeys : this.#credentials.issuerKeys?.get(name);
    if (keys === undefined) throw new Error(`the keys of the issuer ${name} were not opened`);
    return keys;
  }
}

/**
 * A token that begins with `#` is always hashed, so only hashes begin with `#` in the cache. Otherwise the hash of a
 * token would work as the token.
 */
function cacheKeyOf(token: string): string {
  return token.length <= maxCacheKeyLength && !token.startsWith('#') ? token : `#${hash('sha256', token, 'base64')}`;
}
