import { hash } from 'node:crypto';
import { type ClaimsConfig, claims as claimsSchema } from '@grapevine/shared/config/claims-schema.ts';
import { GrapevineError } from '@grapevine/shared/errors/grapevine-error.ts';
import type { Identity } from '@grapevine/shared/identity/identity.ts';
import { maxScopesLength } from '@grapevine/shared/identity/scopes.ts';
import type { Clock } from '@grapevine/shared/ports/clock.ts';
import { errors, type JWTHeaderParameters, type JWTPayload, type JWTVerifyOptions, jwtVerify } from 'jose';
import { LRUCache } from 'lru-cache';
import { z } from 'zod';
import { scopesIn, subjectIn } from './claims.ts';
import type { Credentials } from './credentials.ts';
import { type PinnedKey, pinnedName } from './key-set.ts';
import { rejectRevoked } from './revocations.ts';

export interface TokenRules {
  readonly issuer: string;
  readonly audience: string;
  readonly clockSkewSeconds: number;
  /** Size of the cache of verified tokens; 0 turns it off. */
  readonly cacheEntries: number;
  /** The claims that contain principal and scopes; those of our own tokens when absent. */
  readonly claims?: ClaimsConfig;
}

export interface VerifiedToken {
  readonly identity: Identity;
  /** `jti`, which identifies this token in the revocation list. */
  readonly tokenId: string | undefined;
  /** First wall-clock millisecond at which the token is no longer valid, including clock skew. */
  readonly expiresMs: number;
  /** Version of the keys when its check began. */
  readonly keysVersion: number;
}

/**
 * Longest token that is accepted. Ours have about 400 characters; those that list a user's groups have several
 * thousand. This leaves 4 KiB of the 16 KiB for all headers of a request.
 */
const maxTokenLength = 12_288;
/** Longer tokens are cached under their hash, so that a full cache of them needs no more memory than one of ours. */
const maxCacheKeyLength = 1_024;

/**
 * RFC 6750 section 2.1. Some decoders ignore other characters, so that one token could be spelled in any number of
 * ways.
 */
const tokenPattern = /^[\w.~+/-]+=*$/;

/** The longest id that our own keys can have. */
const maxKeyIdLength = 128;

const timesSchema = z.looseObject({ exp: z.number(), jti: z.string().normalize('NFC').optional() });
const ownClaims = claimsSchema.parse(undefined);

/**
 * Header members with which a token supplies its own key, or says where to fetch one. Trusting them would let anyone
 * sign tokens (RFC 8725 section 3.10).
 */
const keyMembers = ['jwk', 'jku', 'x5c', 'x5u'];

/**
 * Verifies bearer tokens (JWT, RFC 7519): the signature, with the key that `kid` names and that key's own algorithm,
 * then issuer, audience, `exp` and `nbf`. Valid tokens are cached until they expire, are revoked or the keys change, so
 * that a caller's next request needs a lookup instead of a signature check. Invalid tokens are not cached, because
 * clients can invent any number of them.
 */
export class TokenVerifier {
  readonly #credentials: Pick<Credentials, 'tokenKeys' | 'revocations'>;
  readonly #rules: TokenRules;
  readonly #clock: Clock;
  /** Absent if the cache is turned off. */
  readonly #verified: LRUCache<string, VerifiedToken> | undefined;

  constructor(credentials: Pick<Credentials, 'tokenKeys' | 'revocations'>, rules: TokenRules, clock: Clock) {
    this.#credentials = credentials;
    this.#rules = rules;
    this.#clock = clock;
    this.#verified = rules.cacheEntries === 0 ? undefined : new LRUCache({ max: rules.cacheEntries });
  }

  /** Returns the identity of a token that was verified before and is still valid. */
  lookUp(token: string): Identity | undefined {
    return this.#cached(token)?.identity;
  }

  /** Returns the identity that `token` proves. Throws `UNAUTHENTICATED` saying what is wrong with it, or `REVOKED`. */
  async verify(token: string): Promise<Identity> {
    return (await this.inspect(token)).identity;
  }

  /** Like `verify`, but also returns what `isStillValid` needs. */
  async inspect(token: string): Promise<VerifiedToken> {
    const known = this.#cached(token);
    if (known !== undefined) return known;
    const fresh = await this.#check(token);
    this.#verified?.set(cacheKeyOf(token), fresh);
    return fresh;
  }

  /** False after any change of the keys, because the one that was used may be gone. Fetching a new key is such a change too. */
  isStillValid({ identity: { subject }, tokenId, expiresMs, keysVersion }: VerifiedToken): boolean {
    const { tokenKeys, revocations } = this.#credentials;
    return (
      keysVersion === tokenKeys.version && this.#clock.wallMs() < expiresMs && !revocations.covers({ tokenId, subject })
    );
  }

  #cached(token: string): VerifiedToken | undefined {
    const known = this.#verified?.get(cacheKeyOf(token));
    return known !== undefined && this.isStillValid(known) ? known : undefined;
  }

  async #check(token: string): Promise<VerifiedToken> {
    if (token.length > maxTokenLength) throw invalidToken(`it has ${token.length} characters, expected at most 12,288`);
    if (!tokenPattern.test(token)) throw invalidToken('it contains characters that are not allowed in tokens');
    const keysVersion = this.#credentials.tokenKeys.version;
    const claims = await this.#verifiedClaims(token);
    const parsed = timesSchema.safeParse(claims);
    if (!parsed.success) throw invalidToken('its jti must be a string');
    const { exp, jti: tokenId } = parsed.data;
    const names = this.#rules.claims ?? ownClaims;
    const subject = subjectIn(claims, names);
    if (subject === undefined) throw invalidToken(`its claim ${names.subject} must be a string of 1 to 256 characters`);
    rejectRevoked(this.#credentials.revocations, { tokenId, subject });
    const scopes = scopesIn(claims, names);
    const scopesLength = scopes.join(' ').length;
    if (scopesLength > maxScopesLength)
      throw invalidToken(`its scopes have ${scopesLength} characters, expected at most ${maxScopesLength}`);
    return {
      identity: { subject, scopes },
      tokenId,
      expiresMs: (exp + this.#rules.clockSkewSeconds) * 1_000,
      keysVersion,
    };
  }

  async #verifiedClaims(token: string): Promise<JWTPayload> {
    const { issuer, audience } = this.#rules;
    const options: JWTVerifyOptions = {
      clockTolerance: this.#rules.clockSkewSeconds,
      currentDate: new Date(this.#clock.wallMs()),
      requiredClaims: ['exp'],
    };
    try {
      const { payload } = await jwtVerify(token, async (header) => (await this.#keyFor(header)).key, options);
      if (!isNamed(issuer, [payload.iss])) throw invalidToken(unexpected('iss'));
      if (!isNamed(audience, [payload.aud].flat())) throw invalidToken(unexpected('aud'));
      return payload;
    } catch (error) {
      throw error instanceof errors.JOSEError ? invalidToken(reasonOf(error)) : error;
    }
  }

  async #keyFor(header: JWTHeaderParameters): Promise<PinnedKey> {
    const { kid, alg } = header;
    const keyMember = keyMembers.find((member) => member in header);
    if (keyMember !== undefined)
      throw invalidToken(`its header has the member ${keyMember}; only configured keys are used`);
    const key =
      typeof kid === 'string' && kid.length <= maxKeyIdLength ? await this.#credentials.tokenKeys.find(kid) : undefined;
    if (key === undefined) throw invalidToken('its key id is unknown');
    // The pinned algorithm: an HS256 token "signed" with the bytes of a public key must not be verified (RFC 8725
    // section 2.1).
    if (key.algorithm !== pinnedName(alg)) throw invalidToken('its alg differs from that of its key');
    return key;
  }
}

/** What a caller may learn about a failed check: enough to correct an honest mistake. */
function reasonOf(error: errors.JOSEError): string {
  if (error instanceof errors.JWTExpired) return 'it has expired';
  if (error instanceof errors.JWTClaimValidationFailed) return unexpected(error.claim);
  if (error instanceof errors.JWSSignatureVerificationFailed) return 'its signature is invalid';
  return 'it is not a well-formed signed JWT';
}

function unexpected(claim: string): string {
  return `its claim ${claim} is missing or has an unexpected value`;
}

/** Whether `found` contains `expected`, which is in NFC. The library compares code units. */
function isNamed(expected: string, found: readonly unknown[]): boolean {
  return found.some((one) => typeof one === 'string' && one.normalize('NFC') === expected);
}

function cacheKeyOf(token: string): string {
  return token.length <= maxCacheKeyLength ? token : hash('sha256', token, 'base64');
}

function invalidToken(reason: string): GrapevineError {
  return new GrapevineError('UNAUTHENTICATED', `The token was rejected: ${reason}.`);
}
