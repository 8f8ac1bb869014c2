import type { Clock } from '@grapevine/shared/ports/clock.ts';
import type { Random } from '@grapevine/shared/ports/random.ts';
import { importJWK, SignJWT } from 'jose';
import type { TokenAlgorithm, TokenKey } from './token-keys.ts';

export interface TokenClaims {
  readonly subject: string;
  readonly scopes: readonly string[];
  readonly ttlSeconds: number;
  readonly issuer: string;
  readonly audience: string | string[];
  /** Additional claims, by name. */
  readonly others?: Readonly<Record<string, string>> | undefined;
}

/**
 * Returns a JWT (RFC 7519) for the gateway, with `iss`, `aud`, `sub`, `scope` (separated by spaces), `iat`, `exp` and
 * `jti`. For `grapevine/testing`, it also runs on Node 20.
 */
export async function signToken(
  claims: TokenClaims,
  algorithm: TokenAlgorithm,
  { kid, key }: TokenKey,
  clock: Clock,
  random: Random,
): Promise<string> {
  const now = Math.floor(clock.wallMs() / 1_000);
  return new SignJWT({ ...claims.others, scope: claims.scopes.join(' ') })
    .setProtectedHeader({ alg: algorithm, kid, typ: 'JWT' })
    .setIssuer(claims.issuer)
    .setAudience(claims.audience)
    .setSubject(claims.subject)
    .setIssuedAt(now)
    .setExpirationTime(now + claims.ttlSeconds)
    .setJti(Buffer.from(random.bytes(16)).toString('base64url'))
    .sign(await importJWK(key, algorithm));
}
